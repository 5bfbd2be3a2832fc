// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestNotOnMacOS(t *testing.T) {
	for _, line := range []string{"flock 9", "x=$(sha256sum <file)", "ls | xargs -0r rm", "echo ${x,,}", "timeout 5 ls"} {
		assert.Regexp(t, notOnMacOS, line)
	}
	for _, line := range []string{"go test -timeout 3m", "ls | xargs -0 cksum", `echo "${x[@]}"`} {
		assert.NotRegexp(t, notOnMacOS, line)
	}
}
