// SPDX-License-Identifier: Apache-2.0

package testenv

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
)

const (
	clusterAPI = "sigs.k8s.io/cluster-api"
	// crdTimeout limits how long the API server may take to install or remove CRDs.
	crdTimeout = 2 * time.Minute
)

// Releases returns the older supported Cluster API releases, oldest first. The modules in capi/<release> pin them.
func Releases() []string { return []string{"1.12", "1.13"} }

// EachRelease runs a test with the CRDs of each older Cluster API release, and then with those of the release in go.mod
// ("current"). It deletes all Cluster API objects before each run, so no other test may use the environment
// concurrently. Unless [exhaustive.Enabled] is true, it runs only "current" and deletes nothing.
func (e *Environment) EachRelease(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	RequireAPIServer(t)
	if !exhaustive.Enabled() {
		t.Run("older", func(t *testing.T) { t.Skip("older Cluster API releases are only tested with EXHAUSTIVE=1") })
		t.Run("current", test)
		return
	}
	current, err := CoreCRDs()
	if err != nil {
		t.Fatal(err)
	}
	for _, release := range Releases() {
		directory, err := releaseCRDs(t.Context(), release)
		if err != nil {
			t.Fatal(err)
		}
		e.replaceCRDs(t, directory)
		t.Run(release, test)
	}
	e.replaceCRDs(t, current)
	t.Run("current", test)
}

// replaceCRDs replaces Cluster API's CRDs with those in a directory.
func (e *Environment) replaceCRDs(t *testing.T, directory string) {
	t.Helper()
	if err := e.removeCRDs(t.Context()); err != nil {
		t.Fatal(err)
	}
	installed, err := envtest.InstallCRDs(e.Config, envtest.CRDInstallOptions{
		Paths: []string{directory}, ErrorIfPathMissing: true, MaxTime: crdTimeout,
	})
	if err != nil {
		t.Fatalf("installing the CRDs of %s: %v", directory, err)
	}
	for _, crd := range installed {
		if err := e.waitUntilServed(t.Context(), crd); err != nil {
			t.Fatal(err)
		}
	}
}

// removeCRDs deletes Cluster API's CRDs and waits for the deletion, so that new objects cannot be validated by an old
// schema. It lists each kind first, because the API server is slow to delete a CRD that it has never served.
func (e *Environment) removeCRDs(ctx context.Context) error {
	list := &apiextensionsv1.CustomResourceDefinitionList{}
	if err := e.Client.List(ctx, list); err != nil {
		return fmt.Errorf("listing CRDs: %w", err)
	}
	core := slices.DeleteFunc(list.Items, func(crd apiextensionsv1.CustomResourceDefinition) bool {
		return !isCore(crd.Spec.Group)
	})
	for i := range core {
		if err := e.waitUntilServed(ctx, &core[i]); err != nil {
			return err
		}
		if err := client.IgnoreNotFound(e.Client.Delete(ctx, &core[i])); err != nil {
			return fmt.Errorf("deleting CRD %s: %w", core[i].Name, err)
		}
	}
	for i := range core {
		if err := e.waitUntilDeleted(ctx, core[i].Name); err != nil {
			return err
		}
	}
	return nil
}

// isCore reports whether an API group belongs to Cluster API itself instead of a provider.
func isCore(group string) bool {
	return slices.Contains([]string{
		"cluster.x-k8s.io", "addons.cluster.x-k8s.io", "ipam.cluster.x-k8s.io", "runtime.cluster.x-k8s.io",
	}, group)
}

func (e *Environment) waitUntilDeleted(ctx context.Context, name string) error {
	return waitFor(ctx, "CRD "+name+" to be deleted", func(ctx context.Context) (bool, error) {
		err := e.Client.Get(ctx, client.ObjectKey{Name: name}, &apiextensionsv1.CustomResourceDefinition{})
		return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
	})
}

// waitUntilServed waits until the storage version of a CRD can be listed.
func (e *Environment) waitUntilServed(ctx context.Context, crd *apiextensionsv1.CustomResourceDefinition) error {
	list := &metav1.PartialObjectMetadataList{}
	for _, version := range crd.Spec.Versions {
		if version.Storage {
			list.SetGroupVersionKind(schema.GroupVersionKind{
				Group: crd.Spec.Group, Version: version.Name, Kind: crd.Spec.Names.ListKind,
			})
		}
	}
	return waitFor(ctx, crd.Name+" to be served", func(ctx context.Context) (bool, error) {
		return e.Client.List(ctx, list, client.Limit(1)) == nil, nil
	})
}

func waitFor(ctx context.Context, description string, done wait.ConditionWithContextFunc) error {
	if err := wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, crdTimeout, true, done); err != nil {
		return fmt.Errorf("waiting for %s: %w", description, err)
	}
	return nil
}

// releaseCRDs returns the CRD directory of a release, downloading the module if necessary.
func releaseCRDs(ctx context.Context, release string) (string, error) {
	pins, err := output(ctx, "", "go", "list", "-f", "{{.Dir}}", "github.com/k0smotron/k0smotron/shared/testenv")
	if err != nil {
		return "", err
	}
	text, err := output(ctx, filepath.Join(pins, "capi", release), "go", "mod", "download", "-json", clusterAPI)
	if err != nil {
		return "", err
	}
	var module struct{ Dir string }
	if err := json.Unmarshal([]byte(text), &module); err != nil {
		return "", fmt.Errorf("parsing the output of go mod download %s: %w", clusterAPI, err)
	}
	return filepath.Join(module.Dir, "config", "crd", "bases"), nil
}

// output runs a command and returns its output. If directory is set, the command runs there with GOWORK=off.
func output(ctx context.Context, directory string, command ...string) (string, error) {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	if directory != "" {
		cmd.Dir, cmd.Env = directory, append(os.Environ(), "GOWORK=off")
	}
	text, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("running %s: %w", strings.Join(command, " "), err)
	}
	return strings.TrimSpace(string(text)), nil
}
