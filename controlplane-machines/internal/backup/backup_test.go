// SPDX-License-Identifier: Apache-2.0

package backup_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/pod"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/command"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const bucketSpec = "backup: {bucket: {url: s3://backups, secretName: backups}}\n"

func newSource(t *testing.T, spec string) *backup.Source {
	t.Helper()
	s := &backup.Source{Image: "example.org/manager:v1", Now: time.Unix(1800000000, 0)}
	s.Cluster, s.ControlPlane = testenv.Cluster("zoo"), &controlplanev1.K0sControlPlane{}
	require.NoError(t, yaml.UnmarshalStrict([]byte("replicas: 3\n"+spec), &s.ControlPlane.Spec))
	id := identity.For(s.Cluster)
	id.Storage = "uid"
	identity.Format().Set(s.ControlPlane, id)
	for _, name := range []string{"a", "b", "c"} {
		machine := &clusterv1.Machine{}
		machine.Spec.Version, machine.Status.NodeRef.Name = "v1.36.3", name
		s.Machines = append(s.Machines, machine)
	}
	return s
}

func jobOf(t *testing.T, s *backup.Source, request string) *batchv1.Job {
	t.Helper()
	job, err := s.ForRuns().Job(catalog.Run{ID: request, Backup: request})
	require.NoError(t, err)
	return job
}

func TestJobs_Golden(t *testing.T) {
	t.Parallel()
	s, kinds := newSource(t, bucketSpec), runtime.NewScheme()
	require.NoError(t, batchv1.AddToScheme(kinds))
	testenv.GoldenObjects(t, kinds, "testdata/jobs.yaml", jobOf(t, s, "first"), jobOf(t, s, ""))
}

func TestBackupJob_SeparatesCredentials(t *testing.T) {
	t.Parallel()
	spec, users := jobOf(t, newSource(t, bucketSpec), "first").Spec.Template.Spec, map[string][]string{}
	for _, container := range slices.Concat(spec.InitContainers, spec.Containers) {
		for _, mount := range container.VolumeMounts {
			users[mount.Name] = append(users[mount.Name], container.Name)
		}
		for _, variable := range container.Env {
			if from := variable.ValueFrom; from != nil && from.SecretKeyRef != nil {
				users["environment"] = append(users["environment"], container.Name)
			}
		}
	}
	assert.Equal(t, []string{steps.ContainerUpload, steps.ContainerMarkVerified}, users["credentials"])
	assert.Equal(t, []string{steps.ContainerMaintain, steps.ContainerSnapshot}, users["access"])
	assert.Equal(
		t,
		[]string{steps.ContainerSnapshot, steps.ContainerUpload, steps.ContainerMarkVerified},
		users["environment"],
	)
	assert.False(t, *spec.AutomountServiceAccountToken)
}

func TestCheckJob_DefragmentsOnlyStableCluster(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*backup.Source){
		"Stable":   func(*backup.Source) {},
		"Scaling":  func(s *backup.Source) { s.Machines = s.Machines[:2] },
		"Joining":  func(s *backup.Source) { s.Machines[2].Status.NodeRef.Name = "" },
		"Deleting": func(s *backup.Source) { s.Machines[2].DeletionTimestamp = new(metav1.Now()) },
		"Updating": func(s *backup.Source) { records.InPlace.Set(s.Machines[0], records.Update{}) },
	} {
		s := newSource(t, bucketSpec)
		change(s)
		assert.Contains(
			t,
			jobOf(t, s, "").Spec.Template.Spec.InitContainers[0].Args,
			fmt.Sprint("--defragment=", name == "Stable"),
			name,
		)
		assert.Empty(t, s.ForRuns().Blocker, name)
	}
}

func TestCheckJob_RunsWithoutControllers(t *testing.T) {
	t.Parallel()
	s := newSource(t, bucketSpec)
	s.Machines = nil
	assert.False(t, s.ForRuns().Idle)
	assert.Contains(t, s.ForRuns().Blocker, "no control plane Machine")
	assert.Empty(t, jobOf(t, s, "").Spec.Template.Spec.InitContainers)
}

func TestSteps_EtcdImageFollowsNewestMachine(t *testing.T) {
	t.Parallel()
	s := newSource(t, "version: v1.37.1")
	assert.Contains(t, s.Steps().EtcdImage, ":v3.6.")
	s.Machines[1].Spec.Version = "v1.37.1"
	assert.Contains(t, s.Steps().EtcdImage, ":v3.7.")
}

func TestValidate_NamesAlternative(t *testing.T) {
	t.Parallel()
	const storage = bucketSpec + "k0sConfigSpec: {k0s: {spec: {storage: "
	for text, want := range map[string]string{
		"backup: {claimName: a}":                                      "use backup.bucket",
		"backup: {bucket: {url: s3://a}, schedule: daily}":            "spec.backup.schedule",
		storage + "{type: kine}}}}":                                   "tools of that datastore",
		storage + "{etcd: {externalCluster: {endpoints: [a]}}}}}}":    "tools of that datastore",
		bucketSpec + "k0sConfigSpec: {args: [--enable-worker=false]}": "run k0s backup",
		"jobs: {nodeSelector: {a: b c}}":                              "spec.jobs.nodeSelector",
	} {
		spec := newSource(t, text).ControlPlane.Spec
		errs := backup.Validate(field.NewPath("spec"), spec.Backup, spec.Jobs, spec.K0sConfigSpec)
		require.Len(t, errs, 1, text)
		assert.ErrorContains(t, errs[0], want)
	}
}

func TestJobs_PassFlagsOfTheirCommands(t *testing.T) {
	t.Setenv(command.EnvNamespaceHash, "other") // Stops each command after it has checked its flags.
	s := newSource(t, bucketSpec)
	for _, c := range append(jobOf(t, s, "").Spec.Template.Spec.InitContainers, jobOf(t, s, "a").Spec.Template.Spec.InitContainers...) {
		if args := slices.Concat(c.Command, c.Args); args[0] == "/manager" {
			assert.ErrorContains(t, pod.Commands().Run(t.Context(), args[1:]), "copied from another namespace", c.Name)
		}
	}
}

func TestWithDatabase_FollowsMeasurements(t *testing.T) {
	t.Parallel()
	s := newSource(t, bucketSpec)
	for _, step := range []struct {
		used        int64
		alarm, want string
	}{
		{79, "", "Healthy"},
		{80, "", "NearlyFull"},
		{77, "", "NearlyFull"},
		{99, etcddb.AlarmNoSpace, "NotHealthy"},
		{0, "", "NotHealthy"}, // No member has responded.
		{9, "", "Healthy"},
		{9, etcddb.AlarmCorrupt, "NotHealthy"},
	} {
		usage := etcddb.Usage{File: step.used, InUse: step.used, Quota: 100}
		s.Catalog.Database.Update("1", etcddb.Maintenance{Usage: usage, Alarm: step.alarm})
		assert.Equal(t, step.want, s.WithDatabase(conditions.True("Healthy", "")).Reason, step)
	}
}
