// SPDX-License-Identifier: Apache-2.0

package hosted

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

// wrongValue is a mistaken edit to the spec of a running control plane.
type wrongValue struct {
	// field is a top-level spec field, and value is a merge patch for it.
	field, value string
	// want is a substring of the expected admission error or condition message. It is empty if the value is harmless.
	want string
}

// wrongValues covers every spec field. Version changes also clear image, because the demo manifest pins a tag.
var wrongValues = []wrongValue{
	{"replicas", `-1`, "spec.replicas"},
	{"version", `"v1.37.0+k0s", "image": null`, "ImagePullBackOff"},
	{"version", `"v1.30.0+k0s", "image": null`, "spec.version"},
	{"controlPlaneEndpoint", `{"host": "192.0.2.1"}`, "immutable once set"},
	{"kubeconfigGeneration", `-1`, "spec.kubeconfigGeneration"},
	{"secretsEncryption", `{"keyGeneration": 0}`, "spec.secretsEncryption.keyGeneration"},
	{"monitoring", `{"enabled": "always"}`, "monitoring.enabled"},
	{"rollout", `{"after": "tomorrow"}`, "spec.rollout.after"},
	{"k0sBuild", `99, "version": "v1.36.3+k0s", "image": null`, "ImagePullBackOff"},
	{"image", `"ghcr.io/k0sproject/k0s:v1.36.3-k0s.99"`, "ImagePullBackOff"},
	{"service", `{"type": "NodePort"}`, "service.type can only change while externalAddress is set"},
	{"service", `{"name": "other"}`, "service.name is immutable"},
	{"service", `{"apiPort": 7443}`, "service.apiPort can only change while externalAddress is set"},
	{"isolation", `{"mode": "Strict", "allowedEgress": [{"cidr": "192.0.2.1"}]}`, "spec.isolation.allowedEgress[0].cidr"},
	{"ingress", `{"apiHost": "a.example", "konnectivityHost": "b.example"}`, "spec.ingress"},
	{"remoteHostCluster", `{"kubeconfigRef": {"name": "nowhere"}}`, "cannot be added or removed"},
	{"workerUpdateStrategy", `"Rolling"`, "spec.workerUpdateStrategy"},
	{"externalAddress", `"192.0.2.1"`, "must match controlPlaneEndpoint"},
	{"storage", `{"type": "kine", "kine": {"dataSourceSecretName": "nowhere"}}`, "storage.type is immutable"},
	{"storage", `{"etcd": {"image": "quay.io/coreos/etcd:v3.6.404"}}`, "ImagePullBackOff"},
	{"storage", `{"etcd": {"replicas": 2}}`, "spec.storage.etcd.replicas"},
	{"storage", `{"etcd": {"resources": {"requests": {"memory": "1Ti"}}}}`, "Insufficient memory"},
	{"backup", `{"claimName": "nowhere", "schedule": "every day"}`, "spec.backup.schedule"},
	{"jobs", `{"tolerations": [{"key": "a", "operator": "Exists", "value": "b"}]}`, "value must be empty"},
	{"restoreFrom", `{"claimName": "nowhere", "snapshot": "nowhere.db"}`, ""}, // Ignored after initialization.
	{"k0sConfig", `{"spec": {"api": {"extraArgs": {"no-such-flag": "1"}}}}`, "no-such-flag"},
	{"k0sConfig", `{"spec": {"api": {"extraArgs": {"audit-policy-file": "/nowhere"}}}}`, "/nowhere"},
	{"k0sConfig", `{"spec": {"scheduler": {"extraArgs": {"no-such-flag": "1"}}}}`, "kube-scheduler stopped running"},
	{"k0sConfig", `{"spec": {"network": {"podCIDR": "10.1.0.0/16"}}}`, "podCIDR"},
	{"resources", `{"requests": {"memory": "1Ti"}}`, "Insufficient memory"},
	{"controlPlaneFlags", `["--no-such-flag"]`, "no-such-flag"},
	{"mounts", `[{"path": "/etc/nowhere", "secret": {"secretName": "nowhere"}}]`, "Secret nowhere does not exist"},
	{"manifests", `[{"name": "nowhere", "configMap": {"name": "nowhere"}}]`, "ConfigMap nowhere does not exist"},
	{"kubeconfigSecretMetadata", `{"labels": {"team": "no label!"}}`, "no label!"},
	{"podMetadata", `{"labels": {"team": "no label!"}}`, "no label!"},
	{"nodeSelector", `{"disk": "nowhere"}`, "didn't match Pod's node affinity/selector"},
	{
		"affinity",
		`{"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [
			{"matchExpressions": [{"key": "disk", "operator": "Exists"}]}]}}}`,
		"didn't match Pod's node affinity/selector",
	},
	{"tolerations", `[{"key": "a", "operator": "Exists", "value": "b"}]`, "value must be empty"},
	{
		"topologySpreadConstraints", `[{"maxSkew": 1, "topologyKey": "nowhere", "whenUnsatisfiable": "DoNotSchedule"}]`,
		"didn't match pod topology spread constraints",
	},
	{
		"patches", `[{"target": {"kind": "Service"}, "patch": {"content": "{spec: {ports: none}}"}}]`,
		"spec.patches[0].patch.content",
	},
	{
		"patches", `[{"target": {"kind": "Deployment", "component": "cluster"},
			"patch": {"content": "{spec: {template: {spec: {priorityClassName: nowhere}}}}"}}]`,
		"no PriorityClass with name nowhere was found",
	},
	{"priorityClassName", `"nowhere"`, "no PriorityClass with name nowhere was found"},
	{"imagePullSecrets", `[{"name": "nowhere"}]`, ""}, // The images need no credentials.
	{"serviceAccount", `"nowhere"`, `serviceaccount "nowhere" not found`},
	{"certificates", `{"duration": "never"}`, ""}, // Accepted for compatibility and ignored.
	{"persistence", `{"type": "nowhere"}`, ""},    // Accepted for compatibility and ignored.
}

func TestEveryFieldHasAWrongValue(t *testing.T) {
	fields := specOf(t, "controlplane-incluster", "controlplane.cluster.x-k8s.io_k0smotroncontrolplanes").Properties

	covered := map[string]bool{}
	for _, wrong := range wrongValues {
		covered[wrong.field] = true
	}
	assert.Equal(
		t,
		slices.Sorted(maps.Keys(fields)),
		slices.Sorted(maps.Keys(covered)),
		"every spec field needs an entry in wrongValues",
	)
}
