// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	_ "embed"
	"errors"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

//go:embed machine/restore.sh
var restoreScript []byte

// restoreFiles returns the files with which a restoring controller obtains its etcd data.
func restoreFiles(c Controller) ([]File, error) {
	if c.Spec.Role != bootstrapv1.ControllerRoleRestoring {
		return nil, nil
	}
	if !k0sconfig.ManagesEtcd(c.K0s) {
		return nil, errors.New(
			"spec.role: Restoring requires an etcd that k0s manages; restore other storage with its own tools",
		)
	}
	source, err := lineFile("snapshot",
		[]string{c.Snapshot.URL, c.Snapshot.SHA256, c.Snapshot.Key, configPath(c.Spec.InstallSpec)})
	return []File{
		source, {Path: configDir + "/restore.sh", Content: StripComments(restoreScript), Permissions: secretMode},
	}, err
}
