// SPDX-License-Identifier: Apache-2.0

package jointoken

import (
	"errors"
	"fmt"
)

// k0s derives the role from these user names.
const (
	workerUser     = "kubelet-bootstrap"
	controllerUser = "controller-bootstrap"
)

// kubeconfig is the subset of a kubeconfig that a join token contains. client-go's types are not used, so that a
// client-go upgrade cannot change the token format.
type kubeconfig struct {
	APIVersion     string         `json:"apiVersion"`
	Kind           string         `json:"kind"`
	Clusters       []namedCluster `json:"clusters"`
	Contexts       []namedContext `json:"contexts"`
	CurrentContext string         `json:"current-context"`
	Users          []namedUser    `json:"users"`
	// Preferences is accepted because older k0s versions write it. It is always empty.
	Preferences *struct{} `json:"preferences,omitempty"`
}

type namedCluster struct {
	Name    string  `json:"name"`
	Cluster cluster `json:"cluster"`
}

type cluster struct {
	Server string `json:"server"`
	CA     []byte `json:"certificate-authority-data"`
}

type namedContext struct {
	Name    string     `json:"name"`
	Context contextRef `json:"context"`
}

type contextRef struct {
	Cluster string `json:"cluster"`
	User    string `json:"user"`
}

type namedUser struct {
	Name string     `json:"name"`
	User credential `json:"user"`
}

type credential struct {
	Token string `json:"token"`
}

func (j Join) kubeconfig() kubeconfig {
	user := userOf(j.Role)
	return kubeconfig{
		APIVersion:     "v1",
		Kind:           "Config",
		Clusters:       []namedCluster{{Name: clusterName, Cluster: cluster{Server: j.URL, CA: j.CA}}},
		Contexts:       []namedContext{{Name: clusterName, Context: contextRef{Cluster: clusterName, User: user}}},
		CurrentContext: clusterName,
		Users:          []namedUser{{Name: user, User: credential{Token: j.Token.String()}}},
	}
}

// join validates the kubeconfig and converts it to a Join.
func (k kubeconfig) join() (Join, error) {
	if err := k.check(); err != nil {
		return Join{}, err
	}
	role, err := roleOf(k.Users[0].Name)
	if err != nil {
		return Join{}, err
	}
	token, err := Parse(k.Users[0].User.Token)
	if err != nil {
		return Join{}, err
	}
	join := Join{Role: role, URL: k.Clusters[0].Cluster.Server, CA: k.Clusters[0].Cluster.CA, Token: token}
	return join, join.check()
}

// check requires exactly one context, which references the only cluster and the only user.
func (k kubeconfig) check() error {
	if k.APIVersion != "v1" || k.Kind != "Config" {
		return fmt.Errorf("the token contains %s %s, not a v1 Config", k.APIVersion, k.Kind)
	}
	if len(k.Clusters) != 1 || len(k.Contexts) != 1 || len(k.Users) != 1 {
		return fmt.Errorf("the kubeconfig has %d clusters, %d contexts and %d users instead of one of each",
			len(k.Clusters), len(k.Contexts), len(k.Users))
	}
	expected := contextRef{Cluster: k.Clusters[0].Name, User: k.Users[0].Name}
	if k.Contexts[0].Context != expected || k.CurrentContext != k.Contexts[0].Name {
		return errors.New("the current context does not reference the cluster and the user")
	}
	return nil
}

func userOf(role Role) string {
	if role == Controller {
		return controllerUser
	}
	return workerUser
}

func roleOf(user string) (Role, error) {
	switch user {
	case workerUser:
		return Worker, nil
	case controllerUser:
		return Controller, nil
	default:
		return "", fmt.Errorf("user %q is neither %s nor %s", user, workerUser, controllerUser)
	}
}
