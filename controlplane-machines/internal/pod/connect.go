// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/shared/backup/etcdsnapshot"
	"github.com/k0smotron/k0smotron/shared/etcddb/maintenance"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/portforward"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// etcd accepts clients only on the loopback address of its machine. A container runtime forwards the ports of a pod with
// hostNetwork to that address, so any such pod on a controller, such as kube-proxy or the CNI agent, is a route to etcd.
// The pod takes no part in the connection, and TLS is end to end. Nothing is written to the workload cluster, so this
// also works while etcd is full.
const (
	etcdHost, etcdPort = "127.0.0.1", "2379"
	// connectTimeout limits the connection to one member.
	connectTimeout = 20 * time.Second
	// maxStream allows for the largest database. Both limits are in bytes.
	maxStream, maxResponse = 9 << 30, 4 << 20
	// maxRoutes is the number of pods that are tried on each Node.
	maxRoutes = 3
)

// cluster connects to the etcd members of a workload cluster.
type cluster struct {
	kubeconfig, storage string
	nodes               []string

	direct    *workload.Direct
	api       *corev1client.CoreV1Client
	forwarder portforward.Dialer
	etcdTLS   *tls.Config
}

// member is a connection to the etcd member on a Node.
type member struct {
	maintenance.Member

	node   string
	config clientv3.Config
}

func (c *cluster) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&c.kubeconfig, "kubeconfig", "", "Kubeconfig file of the workload cluster.")
	flags.StringVar(&c.storage, "storage", "", "Required UID of the kube-system namespace.")
	flags.StringSliceVar(&c.nodes, "nodes", nil, "Nodes of the controllers, in order of preference.")
}

// open loads the credentials, and checks that the expected cluster responds.
func (c *cluster) open(ctx context.Context, pkiDir string) error {
	text, err := os.ReadFile(c.kubeconfig)
	if err != nil {
		return fmt.Errorf("reading the kubeconfig Secret: %w", err)
	}
	ca, err := etcdsnapshot.ReadPair(pkiDir, pki.EtcdCA)
	if err := cmp.Or(err, c.loadKubeconfig(text), c.issueCertificate(ca)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	namespace, err := c.api.Namespaces().Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("cannot reach the API server of the workload cluster: %w", err)
	}
	if string(namespace.UID) != c.storage {
		return errors.New("another cluster responds at the control plane endpoint; check the load balancer")
	}
	return nil
}

func (c *cluster) loadKubeconfig(text []byte) error {
	config, err := kubeconfig.RESTConfig(text)
	if err != nil {
		return err
	}
	c.forwarder = portforward.Dialer{Limit: maxStream, Header: http.Header{}}
	if config.BearerToken != "" {
		c.forwarder.Header.Set("Authorization", "Bearer "+config.BearerToken)
	}
	if c.forwarder.TLS, err = rest.TLSConfigFor(config); err != nil {
		return err
	}
	if c.direct, err = workload.NewDirect(text, workload.DirectOptions{Proxy: http.ProxyFromEnvironment}); err == nil {
		c.api, err = corev1client.NewForConfigAndClient(c.direct.Transport())
	}
	return err
}

// issueCertificate issues a client certificate whose private key never leaves the process.
func (c *cluster) issueCertificate(pair pki.Pair) error {
	ca, err := pki.ParseCA(pair)
	if err != nil {
		return err
	}
	if pair, err = (pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}).Issue(ca, pki.EtcdClient()); err != nil {
		return err
	}
	certificate, err := tls.X509KeyPair(pair.Cert, pair.Key)
	c.etcdTLS = &tls.Config{
		MinVersion:   tls.VersionTLS12,
		ServerName:   etcdHost,
		Certificates: []tls.Certificate{certificate},
		RootCAs:      x509.NewCertPool(),
	}
	c.etcdTLS.RootCAs.AddCert(ca.Certificate)
	return err
}

// connect returns the member on a Node if it is part of a quorum. The caller closes its client.
func (c *cluster) connect(ctx context.Context, node string) (*member, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	route, err := c.findRoute(ctx, node)
	if err != nil {
		return nil, fmt.Errorf("cannot reach etcd on Node %s: %w", node, err)
	}
	dial := func(ctx context.Context, _ string) (net.Conn, error) { return c.forwarder.Dial(ctx, *route, etcdPort) }
	config := clientv3.Config{
		Endpoints: []string{"https://" + net.JoinHostPort(etcdHost, etcdPort)}, TLS: c.etcdTLS, Logger: zap.NewNop(),
		DialOptions:        []grpc.DialOption{grpc.WithContextDialer(dial)},
		MaxCallSendMsgSize: maxResponse, MaxCallRecvMsgSize: maxResponse,
	}
	connection, err := clientv3.New(config)
	if err != nil {
		return nil, fmt.Errorf("connecting to etcd on Node %s: %w", node, err)
	}
	m := &member{Member: maintenance.For(connection), node: node, config: config}
	if _, err := m.peers(ctx); err != nil {
		_ = connection.Close()
		return nil, err
	}
	return m, nil
}

// peers returns the number of etcd members. The read is linearizable, so it fails on a member that is isolated or lags.
func (m *member) peers(ctx context.Context) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	// Unlike the member list, a key cannot be read during a defragmentation.
	_, readErr := m.Client.Get(ctx, "health", clientv3.WithCountOnly())
	list, err := m.Client.MemberList(ctx)
	if err := cmp.Or(readErr, err); err != nil {
		return 0, fmt.Errorf("etcd on Node %s is busy or has no quorum: %w", m.node, err)
	}
	return len(list.Members), nil
}

// findRoute returns the port forwarding URL of a pod through which etcd responds.
func (c *cluster) findRoute(ctx context.Context, node string) (*url.URL, error) {
	selector := fields.Set{"spec.nodeName": node, "spec.hostNetwork": "true", "status.phase": string(corev1.PodRunning)}
	// The watch cache has an index by Node.
	pods, err := c.api.Pods(metav1.NamespaceAll).
		List(ctx, metav1.ListOptions{FieldSelector: selector.String(), ResourceVersion: "0"})
	if err != nil {
		return nil, fmt.Errorf("listing its pods: %w", err)
	}
	err = errors.New("no pod with hostNetwork is running on it; let kube-proxy, the CNI agent or another such DaemonSet " +
		"tolerate the taints of the controllers")
	for _, pod := range pods.Items[:min(len(pods.Items), maxRoutes)] {
		route := c.api.RESTClient().
			Get().
			Namespace(pod.Namespace).
			Resource("pods").
			Name(pod.Name).
			SubResource("portforward").
			URL()
		if err = c.handshake(ctx, route); err == nil {
			return route, nil
		}
	}
	return nil, err
}

// handshake tests a route. The etcd client would report any failure as a timeout.
func (c *cluster) handshake(ctx context.Context, route *url.URL) error {
	conn, err := c.forwarder.Dial(ctx, *route, etcdPort)
	if err != nil {
		return err
	}
	secured := tls.Client(conn, c.etcdTLS)
	defer func() { _ = secured.Close() }()
	return secured.HandshakeContext(ctx)
}
