// SPDX-License-Identifier: Apache-2.0

// Package testenv provides test helpers: a real API server, factories for Cluster API objects, and golden files.
package testenv

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/retry"
	"k8s.io/klog/v2"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/cluster"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
)

// Options configures the provider-specific parts of an environment.
type Options struct {
	// CRDPaths lists the provider's CRD files or directories.
	CRDPaths []string
	// AllCoreCRDs installs every CRD of Cluster API. By default, only the kinds that the providers read are installed.
	AllCoreCRDs bool
	// ReuseResponses speeds up tests that reconcile without a cache: a repeated read reaches the API server only after a
	// write. All writes must use Environment.Config or a copy of it. The option has no effect with EXHAUSTIVE=1.
	ReuseResponses bool
	// AddToScheme registers the provider's kinds.
	AddToScheme []func(*runtime.Scheme) error
	// Webhooks lists webhook configuration files. Unless ServeWebhooks is set, the test must serve the webhooks as
	// described by Environment.Webhooks.
	Webhooks []string
	// ServeWebhooks registers the webhooks with a manager that runs until the environment stops.
	ServeWebhooks func(ctrl.Manager) error
}

// Environment is a running API server with the CRDs of Cluster API, the test infrastructure and the provider.
type Environment struct {
	// Config has admin credentials.
	Config *rest.Config
	// Scheme contains the built-in kinds, CRDs, Cluster API's core kinds and the kinds from Options.
	Scheme *runtime.Scheme
	// Client reads and writes without a cache.
	Client client.WithWatch
	// Webhooks contains the address and certificates for the webhook server.
	Webhooks envtest.WebhookInstallOptions

	server *envtest.Environment
}

// Main implements TestMain. It starts one API server for the package, passes the environment to the callback, runs the
// tests, stops the server and returns the exit code.
//
// With -short, no API server starts and the environment has only a Scheme. Its methods then skip the calling test. A
// test that uses another field before it calls a method must call [RequireAPIServer] first.
func Main(m *testing.M, options Options, use func(*Environment)) int {
	flag.Parse()
	// Fuzz targets need no API server, and each fuzzing process would start its own.
	onlyFuzzing := flag.Lookup("test.run").Value.String() == "^$" && flag.Lookup("test.fuzz").Value.String() != ""
	if testing.Short() || onlyFuzzing {
		use(&Environment{Scheme: MustScheme(options.AddToScheme...)})
		return m.Run()
	}
	environment, err := Start(options)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	use(environment)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if options.ServeWebhooks != nil {
		if err := environment.serveWebhooks(ctx, options.ServeWebhooks); err != nil {
			fmt.Fprintln(os.Stderr, errors.Join(err, environment.Stop()))
			return 1
		}
	}
	code := m.Run()
	cancel()
	if err := environment.Stop(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

// RequireAPIServer skips the test with -short.
func RequireAPIServer(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("requires an API server; run without -short")
	}
}

// Start starts an API server. The caller must call Stop.
func Start(options Options) (*Environment, error) {
	if os.Getenv("KUBEBUILDER_ASSETS") == "" {
		return nil, errors.New("KUBEBUILDER_ASSETS is not set: run `make test`, " +
			"set it to a directory with kube-apiserver, etcd and kubectl, or skip these tests with -short")
	}
	ctrl.SetLogger(klog.Background())
	scheme, err := Scheme(options.AddToScheme...)
	if err != nil {
		return nil, err
	}
	core, err := options.coreCRDPaths()
	if err != nil {
		return nil, err
	}
	server := &envtest.Environment{
		CRDDirectoryPaths:     append(core, options.CRDPaths...),
		CRDs:                  InfrastructureCRDs(),
		ErrorIfCRDPathMissing: true,
		Scheme:                scheme,
		WebhookInstallOptions: envtest.WebhookInstallOptions{Paths: options.Webhooks},
		// Long timeouts prevent failures on a busy machine.
		ControlPlaneStartTimeout: 2 * time.Minute,
		ControlPlaneStopTimeout:  2 * time.Minute,
	}
	// Tests do not delete their Services, which would exhaust the default range.
	server.ControlPlane.GetAPIServer().Configure().Set("service-cluster-ip-range", "10.0.0.0/16")
	config, err := server.Start()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("starting the API server: %w", err), server.Stop())
	}
	config.QPS, config.Burst = -1, 0
	if options.ReuseResponses && !exhaustive.Enabled() {
		config.Wrap(reuseResponses())
	}
	c, err := client.NewWithWatch(config, client.Options{Scheme: scheme})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("creating client: %w", err), server.Stop())
	}
	environment := &Environment{
		Config: config, Scheme: scheme, Client: c, Webhooks: server.WebhookInstallOptions, server: server,
	}
	for _, manifests := range options.Webhooks {
		if err := environment.patchWebhooks(context.Background(), manifests); err != nil {
			return nil, errors.Join(err, server.Stop())
		}
	}
	return environment, nil
}

// Stop stops the API server.
func (e *Environment) Stop() error {
	if err := e.server.Stop(); err != nil {
		return fmt.Errorf("stopping the API server: %w", err)
	}
	return nil
}

// Scheme returns a scheme with the built-in kinds, CRDs, Cluster API's core kinds and the given additions.
func Scheme(add ...func(*runtime.Scheme) error) (*runtime.Scheme, error) {
	scheme := runtime.NewScheme()
	known := []func(*runtime.Scheme) error{
		clientgoscheme.AddToScheme, apiextensionsv1.AddToScheme, clusterv1.AddToScheme,
	}
	for _, f := range append(known, add...) {
		if err := f(scheme); err != nil {
			return nil, fmt.Errorf("building scheme: %w", err)
		}
	}
	return scheme, nil
}

// MustScheme is like Scheme but panics on error.
func MustScheme(add ...func(*runtime.Scheme) error) *runtime.Scheme {
	scheme, err := Scheme(add...)
	utilruntime.Must(err)
	return scheme
}

// CoreCRDs returns the CRD directory of the Cluster API release that the module under test requires.
func CoreCRDs() (string, error) {
	module, err := output(context.Background(), "", "go", "list", "-m", "-f", "{{.Dir}}", clusterAPI)
	if err != nil {
		return "", err
	}
	return filepath.Join(module, "core", "config", "crd", "bases"), nil
}

// coreCRDPaths returns the CRDs of Cluster API to install. Each CRD slows down the start of the API server.
func (o Options) coreCRDPaths() ([]string, error) {
	directory, err := CoreCRDs()
	if err != nil || o.AllCoreCRDs {
		return []string{directory}, err
	}
	var paths []string
	for _, resource := range []string{"clusters", "machines", "machinesets", "machinedeployments", "machinepools"} {
		paths = append(paths, filepath.Join(directory, "cluster.x-k8s.io_"+resource+".yaml"))
	}
	return paths, nil
}

var invalidNameCharacters = regexp.MustCompile(`[^a-z0-9]+`)

// Namespace creates a namespace for one test. It is never deleted, because envtest has no namespace controller.
func (e *Environment) Namespace(t testing.TB) string {
	t.Helper()
	RequireAPIServer(t)
	prefix := invalidNameCharacters.ReplaceAllString(strings.ToLower(t.Name()), "-")
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: truncate(prefix, 40) + "-"}}
	if err := e.Client.Create(t.Context(), namespace); err != nil {
		t.Fatalf("creating namespace: %v", err)
	}
	return namespace.Name
}

// Kubeconfig returns an admin kubeconfig.
func (e *Environment) Kubeconfig() []byte { return e.server.KubeConfig }

// LabelCRDs sets the provider label on a group's CRDs, as clusterctl does. A manager's ownership check requires it.
func (e *Environment) LabelCRDs(t testing.TB, group, provider string) {
	t.Helper()
	RequireAPIServer(t)
	crds := &apiextensionsv1.CustomResourceDefinitionList{}
	if err := e.Client.List(t.Context(), crds); err != nil {
		t.Fatalf("listing CRDs: %v", err)
	}
	for i := range crds.Items {
		if crd := &crds.Items[i]; crd.Spec.Group == group {
			e.Change(t, crd, func() { metav1.SetMetaDataLabel(&crd.ObjectMeta, clusterv1.ProviderNameLabel, provider) })
		}
	}
}

// CachedClient returns a client that caches everything except Secrets, for tests that poll many objects.
func (e *Environment) CachedClient(t testing.TB) client.Client {
	t.Helper()
	RequireAPIServer(t)
	config := rest.CopyConfig(e.Config)
	config.WarningHandler = rest.NoWarnings{}
	c, err := cluster.New(config, func(o *cluster.Options) {
		o.Scheme = e.Scheme
		o.Cache.DefaultTransform = cache.TransformStripManagedFields()
		o.Client.Cache = &client.CacheOptions{Unstructured: true, DisableFor: []client.Object{&corev1.Secret{}}}
	})
	if err != nil {
		t.Fatalf("creating client with a cache: %v", err)
	}
	go func() {
		if err := c.Start(t.Context()); err != nil {
			t.Errorf("running the cache: %v", err)
		}
	}()
	if !c.GetCache().WaitForCacheSync(t.Context()) {
		t.Fatal("the cache did not sync")
	}
	return c.GetClient()
}

// Touch annotates a Cluster to trigger a reconcile.
func Touch(t testing.TB, c client.Client, key client.ObjectKey) {
	t.Helper()
	touched := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}}
	touch := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"annotations":{"touched":"true"}}}`))
	if err := c.Patch(t.Context(), touched, touch); err != nil {
		t.Fatalf("touching Cluster %s: %v", key, err)
	}
}

// Create creates objects, including their status.
func (e *Environment) Create(t testing.TB, objects ...client.Object) {
	t.Helper()
	RequireAPIServer(t)
	if err := Create(t.Context(), e.Client, objects...); err != nil {
		t.Fatal(err)
	}
}

// Get refreshes an object from the API server.
func (e *Environment) Get(t testing.TB, object client.Object) {
	t.Helper()
	RequireAPIServer(t)
	if err := e.Client.Get(t.Context(), client.ObjectKeyFromObject(object), object); err != nil {
		t.Fatalf("getting %T %s: %v", object, object.GetName(), err)
	}
}

// Change refreshes an object, calls change and updates the object. It retries on conflict.
func (e *Environment) Change(t testing.TB, object client.Object, change func()) {
	t.Helper()
	e.rewrite(t, object, change, func() error { return e.Client.Update(t.Context(), object) })
}

// ChangeStatus is like Change, for the status subresource.
func (e *Environment) ChangeStatus(t testing.TB, object client.Object, change func()) {
	t.Helper()
	e.rewrite(t, object, change, func() error { return e.Client.Status().Update(t.Context(), object) })
}

func (e *Environment) rewrite(t testing.TB, object client.Object, change func(), write func() error) {
	t.Helper()
	if err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		e.Get(t, object)
		change()
		return write()
	}); err != nil {
		t.Fatalf("changing %T %s: %v", object, object.GetName(), err)
	}
}

func truncate(s string, limit int) string {
	return strings.Trim(s[:min(len(s), limit)], "-")
}
