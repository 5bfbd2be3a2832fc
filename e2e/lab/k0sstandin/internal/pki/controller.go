// SPDX-License-Identifier: Apache-2.0

package pki

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"strconv"

	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	shared "github.com/k0smotron/k0smotron/shared/pki"
)

// System users of the control plane components.
const (
	UserAPIServer    = "kube-apiserver"
	UserScheduler    = "kube-scheduler"
	UserKonnectivity = "konnectivity-server"
	UserEtcd         = "etcd"
)

// UID returns the ID of the named user, or 0 if the user does not exist.
func UID(name string) int {
	found, err := user.Lookup(name)
	if err != nil {
		return 0
	}
	id, err := strconv.Atoi(found.Uid)
	if err != nil {
		return 0
	}
	return id
}

// Controller contains the API server URL and SANs for a controller's kubeconfigs and certificates.
type Controller struct {
	Server string
	Hosts  []string
}

// leaf describes a certificate and, optionally, a kubeconfig that embeds it.
type leaf struct {
	name, commonName, organization string
	user                           string
	kubeconfig                     string
	kubeconfigMode                 fs.FileMode
	hosts                          []string
}

func (l leaf) request() Request {
	return Request{
		Name: l.name, CommonName: l.commonName, Organization: l.organization, Hosts: l.hosts, Owner: UID(l.user),
	}
}

// EnsureController issues all controller certificates and kubeconfigs, except the etcd certificates.
func (s Store) EnsureController(c Controller) error {
	if err := initDir(s.Dir, DirMode); err != nil {
		return err
	}
	cluster, err := s.EnsureAuthority(shared.KubernetesCA)
	if err != nil {
		return err
	}
	frontProxy, err := s.EnsureAuthority(shared.FrontProxyCA)
	if err != nil {
		return err
	}
	apiServer := UID(UserAPIServer)
	var group errgroup.Group
	group.Go(func() error { return s.EnsureServiceAccountKeys(apiServer) })
	group.Go(func() error {
		name := "front-proxy-client"
		_, err := s.EnsureLeaf(frontProxy, Request{Name: name, CommonName: name, Organization: name, Owner: apiServer})
		return err
	})
	for _, leaf := range c.leaves() {
		group.Go(func() error { return s.ensureWithKubeconfig(cluster, leaf, c.Server) })
	}
	return errors.Join(group.Wait(), os.Chown(s.Path("ca.key"), apiServer, -1))
}

func (c Controller) leaves() []leaf {
	const (
		masters   = "system:masters"
		manager   = "system:kube-controller-manager"
		scheduler = "system:kube-scheduler"
		client    = "apiserver-kubelet-client"
	)
	return []leaf{
		{"admin", "kubernetes-admin", masters, "root", "admin.conf", OwnerMode, nil},
		{"konnectivity", "kubernetes-konnectivity", masters, UserKonnectivity, "konnectivity.conf", KeyMode, nil},
		{"ccm", manager, manager, UserAPIServer, "ccm.conf", OwnerMode, nil},
		{"scheduler", scheduler, scheduler, UserScheduler, "scheduler.conf", OwnerMode, nil},
		{client, client, masters, UserAPIServer, "", 0, nil},
		{"server", "kubernetes", "kubernetes", UserAPIServer, "", 0, c.Hosts},
		{"k0s-api", "k0s-api", "kubernetes", UserAPIServer, "", 0, c.Hosts},
	}
}

func (s Store) ensureWithKubeconfig(authority shared.CA, leaf leaf, server string) error {
	request := leaf.request()
	pair, err := s.EnsureLeaf(authority, request)
	if err != nil || leaf.kubeconfig == "" {
		return err
	}
	data, err := clientcmd.Write(clientcmdapi.Config{
		CurrentContext: "Default",
		Clusters:       map[string]*clientcmdapi.Cluster{"local": {Server: server, CertificateAuthorityData: authority.PEM}},
		Contexts:       map[string]*clientcmdapi.Context{"Default": {Cluster: "local", AuthInfo: "user"}},
		AuthInfos: map[string]*clientcmdapi.AuthInfo{
			"user": {ClientCertificateData: pair.Cert, ClientKeyData: pair.Key},
		},
	})
	if err != nil {
		return fmt.Errorf("encoding %s: %w", leaf.kubeconfig, err)
	}
	return errors.Join(
		s.write(leaf.kubeconfig, data, leaf.kubeconfigMode),
		os.Chown(s.Path(leaf.kubeconfig), request.Owner, -1),
	)
}

// EnsureEtcd issues the certificates for a local etcd member with the given peer address.
func (s Store) EnsureEtcd(peerAddress string) error {
	if err := initDir(s.Path("etcd"), EtcdDirMode); err != nil {
		return err
	}
	authority, err := s.EnsureAuthority(shared.EtcdCA)
	if err != nil {
		return err
	}
	local := []string{"127.0.0.1", "localhost"}
	owner := UID(UserEtcd)
	var group errgroup.Group
	for _, request := range []Request{
		{Name: "apiserver-etcd-client", CommonName: "apiserver-etcd-client", Organization: "apiserver-etcd-client", Hosts: local, Owner: UID(UserAPIServer)},
		{Name: "etcd/server", CommonName: "etcd-server", Organization: "etcd-server", Hosts: local, Owner: owner},
		{Name: "etcd/peer", CommonName: peerAddress, Organization: "etcd-peer", Hosts: []string{peerAddress}, Owner: owner},
	} {
		group.Go(func() error { _, err := s.EnsureLeaf(authority, request); return err })
	}
	return errors.Join(group.Wait(), os.Chown(s.Path("etcd"), owner, -1), os.Chown(s.Path("etcd/ca.crt"), owner, -1))
}

func initDir(path string, mode fs.FileMode) error {
	if err := os.MkdirAll(path, mode); err != nil {
		return fmt.Errorf("creating %s: %w", path, err)
	}
	return os.Chmod(path, mode)
}
