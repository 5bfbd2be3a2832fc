// SPDX-License-Identifier: Apache-2.0

package testenv

import (
	"os"
	"slices"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

// Role reads a ClusterRole from a file.
func Role(t testing.TB, path string) *rbacv1.ClusterRole {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	role := &rbacv1.ClusterRole{}
	if err := yaml.UnmarshalStrict(text, role); err != nil {
		t.Fatalf("reading %s: %v", path, err)
	}
	return role
}

// CheckPermissions fails the test if a role grants wildcards, permissions that allow privilege escalation, or access to
// the forbidden resources. A resource wildcard is allowed only for the infrastructure group, whose kinds are not known
// in advance.
func CheckPermissions(t testing.TB, role *rbacv1.ClusterRole, forbidden ...string) {
	t.Helper()
	forbidden = append(forbidden, "pods/exec", "clusterroles", "serviceaccounts", "secrets/*")
	for _, rule := range role.Rules {
		isInfra := slices.Equal(rule.APIGroups, []string{InfraGroupVersion.Group})
		if slices.ContainsFunc(rule.Resources, func(resource string) bool {
			return slices.Contains(forbidden, resource) || resource == "*" && !isInfra
		}) || slices.Contains(rule.APIGroups, "*") ||
			slices.Contains(rule.Verbs, "*") || slices.Contains(rule.Verbs, "deletecollection") {
			t.Errorf("the role grants excessive permissions: %v", rule)
		}
	}
}

// WithRole returns a copy of the environment whose client has only the permissions of role.
func (e *Environment) WithRole(t testing.TB, role *rbacv1.ClusterRole) *Environment {
	t.Helper()
	role = role.DeepCopy()
	role.Name = "role-" + e.Namespace(t)
	e.Create(t, role, &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: role.Name},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role.Name},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: role.Name}},
	})
	user := *e
	user.Config = rest.CopyConfig(e.Config)
	user.Config.Impersonate.UserName = role.Name
	var err error
	if user.Client, err = client.NewWithWatch(user.Config, client.Options{Scheme: e.Scheme}); err != nil {
		t.Fatalf("creating client: %v", err)
	}
	return &user
}
