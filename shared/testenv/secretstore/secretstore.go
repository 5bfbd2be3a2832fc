// SPDX-License-Identifier: Apache-2.0

// Package secretstore simulates how the API servers of a workload cluster store Secrets. It only knows their
// EncryptionConfiguration files, so it checks key rotations independently of the decisions.
package secretstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
)

// Server lists the keys that an API server reads, as "<name>:<secret>", or "" for plain text. It writes with the first.
type Server []string

// NewServer parses an EncryptionConfiguration, which may be empty. It panics if an API server would not start.
func NewServer(file []byte) Server {
	if len(file) == 0 {
		return Server{""}
	}
	var config struct {
		Resources []struct {
			Providers []map[string]map[string][]map[string]string `json:"providers"`
		} `json:"resources"`
	}
	if err := yaml.Unmarshal(file, &config); err != nil {
		panic(err)
	}
	var server Server
	for _, provider := range config.Resources[0].Providers {
		if _, plain := provider["identity"]; plain {
			server = append(server, "")
		}
		for _, key := range provider["secretbox"]["keys"] {
			if len(key["secret"]) != 44 {
				panic("invalid key " + key["name"])
			}
			server = append(server, key["name"]+":"+key["secret"])
		}
	}
	return server
}

// Data is the content of a datastore or a snapshot.
type Data struct {
	// Secrets contains the key of each Secret, whose name is its index.
	Secrets [8]string
	// Progress is the annotation of kube-system.
	Progress string
}

// Store is a workload cluster. It implements [rewrite.Submitter], and the part of a client that a rewrite uses.
type Store struct {
	client.Client
	Data

	// Fail optionally returns an error for a request such as "get", "list <token>" or "patch <name>".
	Fail func(request string) error
	// UID is the UID of kube-system.
	UID types.UID

	servers  []Server
	requests int
}

// Serve lets the running API servers each write a Secret. It returns an error unless all of them can read every Secret.
func (s *Store) Serve(servers ...Server) error {
	s.servers = servers
	keys := slices.Clone(s.Secrets[:])
	for i, server := range servers {
		s.Secrets[i%(len(s.Secrets)-1)] = server[0] // Only a rewrite changes the last Secret.
		keys = append(keys, server[0])
	}
	for i, server := range servers {
		if at := slices.IndexFunc(keys, func(key string) bool { return !slices.Contains(server, key) }); at >= 0 {
			return fmt.Errorf("API server %d of %d cannot decrypt a Secret with %.14s", i+1, len(servers), keys[at])
		}
	}
	return nil
}

// CheckGeneration returns an error unless all Secrets have a key of at least this generation, or no key for 0.
func (s *Store) CheckGeneration(minimum int32) error {
	for _, key := range s.Secrets {
		name, _, _ := strings.Cut(key, ":")
		if key != s.Secrets[0] || encryption.Generation(name) < minimum || minimum == 0 && key != "" {
			return fmt.Errorf("the Secrets have the keys %.14q instead of generation %d", s.Secrets, minimum)
		}
	}
	return nil
}

// Submit runs one step immediately.
func (s *Store) Submit(task rewrite.Task) string {
	s.UID, task.Connect = types.UID(task.Storage), s.Connect
	if _, err := task.Step(context.Background()); err != nil {
		return err.Error()
	}
	return ""
}

// Connect is the function of a [rewrite.Task].
func (s *Store) Connect() (client.Client, func(), error) { return s, func() {}, nil }

func (s *Store) admit(request string) error {
	if s.requests++; len(s.servers) == 0 {
		return errors.New("connection refused")
	}
	if s.Fail != nil {
		return s.Fail(request)
	}
	return nil
}

// Get returns kube-system.
func (s *Store) Get(_ context.Context, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
	object.SetName(key.Name)
	object.SetUID(s.UID)
	object.SetResourceVersion("1" + s.Progress)
	object.SetAnnotations(map[string]string{encryption.ProgressAnnotation: s.Progress})
	return s.admit("get")
}

// List returns two Secrets.
func (s *Store) List(_ context.Context, list client.ObjectList, options ...client.ListOption) error {
	token := (&client.ListOptions{}).ApplyOptions(options).Continue
	first, _ := strconv.Atoi(token)
	page, _ := list.(*metav1.PartialObjectMetadataList)
	page.Items = make([]metav1.PartialObjectMetadata, 2)
	page.Items[0].Name, page.Items[1].Name = strconv.Itoa(first), strconv.Itoa(first+1)
	if first+2 < len(s.Secrets) {
		page.Continue = strconv.Itoa(first + 2)
	}
	return s.admit("list " + token)
}

// Patch stores kube-system, or a Secret with the key of the next API server behind the load balancer.
func (s *Store) Patch(_ context.Context, object client.Object, patch client.Patch, _ ...client.PatchOption) error {
	body, err := patch.Data(object)
	if err := errors.Join(err, s.admit("patch "+object.GetName())); err != nil {
		return err
	}
	switch index, _ := strconv.Atoi(object.GetName()); {
	case object.GetName() != metav1.NamespaceSystem:
		s.Secrets[index] = s.servers[s.requests%len(s.servers)][0]
	case strings.Contains(string(body), "resourceVersion") && object.GetResourceVersion() != "1"+s.Progress:
		return apierrors.NewApplyConflict(nil, "the object has been modified")
	default:
		s.Progress = object.GetAnnotations()[encryption.ProgressAnnotation]
	}
	return nil
}

// Recorder is a [rewrite.Submitter] that only stores the last rotation.
type Recorder struct{ Last encryption.Rotation }

// Submit implements [rewrite.Submitter].
func (r *Recorder) Submit(task rewrite.Task) string {
	r.Last = task.Rotation
	return ""
}
