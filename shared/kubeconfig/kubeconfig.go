// SPDX-License-Identifier: Apache-2.0

package kubeconfig

import (
	"errors"
	"fmt"
	"strings"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/utils/ptr"

	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Admin identifies the cluster for an admin kubeconfig.
type Admin struct {
	// Cluster is the name of the Cluster; the entries are named after it.
	Cluster string
	// Server is the URL of kube-apiserver, https://host:port.
	Server string
	// ClientCA signs the client certificate. If it is nil, the cluster CA does.
	ClientCA *pki.CA
}

func (a Admin) user() string    { return a.Cluster + "-admin" }
func (a Admin) context() string { return a.user() + "@" + a.Cluster }

// Build returns a kubeconfig with a new admin certificate. Use [RenewalOf] to check whether a new
// kubeconfig is needed.
func Build(issuer pki.Issuer, ca pki.CA, admin Admin) ([]byte, error) {
	if admin.Cluster == "" || admin.Server == "" {
		return nil, errors.New("building kubeconfig: cluster name and server are required")
	}
	pair, err := issuer.Issue(ptr.Deref(admin.ClientCA, ca), pki.Admin())
	if err != nil {
		return nil, fmt.Errorf("building kubeconfig: %w", err)
	}
	config := clientcmdapi.NewConfig()
	config.Clusters[admin.Cluster] = &clientcmdapi.Cluster{Server: admin.Server, CertificateAuthorityData: ca.PEM}
	config.AuthInfos[admin.user()] = &clientcmdapi.AuthInfo{ClientCertificateData: pair.Cert, ClientKeyData: pair.Key}
	config.Contexts[admin.context()] = &clientcmdapi.Context{Cluster: admin.Cluster, AuthInfo: admin.user()}
	config.CurrentContext = admin.context()
	written, err := clientcmd.Write(*config)
	if err != nil {
		return nil, fmt.Errorf("building kubeconfig: %w", err)
	}
	return written, nil
}

// Content is the cluster and user of a kubeconfig's current context.
type Content struct {
	// Server is the URL of kube-apiserver.
	Server string
	// CA is the PEM certificate the server is checked against.
	CA []byte
	// Client is the client certificate and its key.
	Client pki.Pair
	// Token is a bearer token. Some other control plane providers issue one instead of a client certificate.
	Token string
	// ServerName overrides the name that the server's certificate is verified against.
	ServerName string
}

// RESTConfig returns the client configuration for a kubeconfig that [Parse] accepts. Always use it instead of clientcmd,
// which runs the commands and reads the files that a kubeconfig specifies.
func RESTConfig(kubeconfig []byte) (*rest.Config, error) {
	content, err := Parse(kubeconfig)
	if err != nil {
		return nil, err
	}
	return &rest.Config{
		Host: content.Server, BearerToken: content.Token,
		TLSClientConfig: rest.TLSClientConfig{
			ServerName: content.ServerName, CAData: content.CA, CertData: content.Client.Cert, KeyData: content.Client.Key,
		},
	}, nil
}

// Parse returns the current context of an untrusted kubeconfig. It rejects credential plugins, file references, proxies
// and connections without verified TLS. Its errors never contain credentials.
func Parse(kubeconfig []byte) (Content, error) {
	config, err := load(kubeconfig)
	if err != nil {
		return Content{}, fmt.Errorf("reading kubeconfig: %w", err)
	}
	current, ok := config.Contexts[config.CurrentContext]
	if !ok {
		return Content{}, fmt.Errorf("reading kubeconfig: there is no context %q", config.CurrentContext)
	}
	cluster, hasCluster := config.Clusters[current.Cluster]
	user, hasUser := config.AuthInfos[current.AuthInfo]
	if !hasCluster || !hasUser {
		return Content{}, fmt.Errorf(
			"reading kubeconfig: context %q names a cluster or user that is missing",
			config.CurrentContext,
		)
	}
	if setting := forbiddenSetting(cluster, user); setting != "" {
		return Content{}, fmt.Errorf(
			"reading kubeconfig: %s is not allowed; use an https server with an inline CA and inline credentials", setting)
	}
	return Content{
		Server:     cluster.Server,
		ServerName: cluster.TLSServerName,
		Token:      user.Token,
		CA:         cluster.CertificateAuthorityData,
		Client:     pki.Pair{Cert: user.ClientCertificateData, Key: user.ClientKeyData},
	}, nil
}

// load decodes a kubeconfig. It discards the parsers' errors, which quote parts of the document.
func load(kubeconfig []byte) (*clientcmdapi.Config, error) {
	err := limits.CheckYAML(kubeconfig)
	if errors.Is(err, limits.ErrTooLarge) {
		return nil, err
	}
	if err == nil {
		if config, err := clientcmd.Load(kubeconfig); err == nil {
			return config, nil
		}
	}
	return nil, errors.New("the document is malformed; check it with kubectl config view")
}

// forbiddenSetting returns the name of the first unsafe setting, or "" if there is none.
func forbiddenSetting(cluster *clientcmdapi.Cluster, user *clientcmdapi.AuthInfo) string {
	switch {
	case user.Exec != nil:
		return "exec"
	case user.AuthProvider != nil:
		return "auth-provider"
	case user.TokenFile != "":
		return "tokenFile"
	case user.ClientCertificate != "":
		return "client-certificate"
	case user.ClientKey != "":
		return "client-key"
	case cluster.CertificateAuthority != "":
		return "certificate-authority"
	case cluster.ProxyURL != "":
		return "proxy-url"
	case cluster.InsecureSkipTLSVerify:
		return "insecure-skip-tls-verify"
	case !strings.HasPrefix(cluster.Server, "https://"):
		return "a server without TLS"
	case strings.ContainsAny(cluster.Server, "@?"):
		return "a server URL with credentials or a query"
	}
	return ""
}
