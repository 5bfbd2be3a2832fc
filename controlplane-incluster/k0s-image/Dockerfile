# SPDX-License-Identifier: Apache-2.0

# Adds the unpacked control plane components to a k0s image. See docs/hosted/density.md.
ARG K0S_IMAGE
ARG PROVIDER_IMAGE

FROM ${K0S_IMAGE} AS k0s

# This stage does not execute k0s, so building for another architecture needs no emulation.
FROM --platform=${BUILDPLATFORM} ${PROVIDER_IMAGE} AS unpack
USER 0:0
COPY --from=k0s /usr/local/bin/k0s /k0s
RUN ["/manager", "unpack-components", "--k0s=/k0s", "--root=/layer"]

FROM k0s
COPY --from=unpack /layer /
