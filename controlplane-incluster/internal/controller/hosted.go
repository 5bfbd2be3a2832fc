// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// HostedClusters reaches the API servers of hosted control planes.
type HostedClusters interface {
	// Answer is what the API server said last, through the address that machines use. It waits for nothing: a change wakes
	// the control plane.
	Answer(access Access) Answer
	// ApplyConfig applies the cluster-wide configuration, which Answer knows from then on; false while k0s does not serve its
	// kind yet.
	ApplyConfig(ctx context.Context, access Access, config *unstructured.Unstructured) (bool, error)
	// Opinion tells what k0s says about the configuration applied last.
	Opinion(ctx context.Context, access Access) (clusterconfig.Status, error)
	// Ask puts the next question at once.
	Ask(controlPlane client.ObjectKey)
	// Forget ends the questions to a control plane that is gone.
	Forget(controlPlane client.ObjectKey)
}

// Access is a control plane and the key to it.
type Access struct {
	// ControlPlane is the namespace and name of the K0smotronControlPlane.
	ControlPlane client.ObjectKey
	// Kubeconfig is an admin kubeconfig that leads to the address machines use; empty while no pod could answer there.
	Kubeconfig []byte
	// Paths are the ready pods and the addresses that lead to them. Others than before are a reason to ask at once.
	Paths []string
	// Etcd is where the pods of etcd tell how their database is.
	Etcd []string
	// Elected are the components that must run beside the API server.
	Elected []string
}

// Answer is what an API server has said.
type Answer struct {
	workload.ProbeResult

	// Awaited tells that no pod was ready, and none has answered since, or failed to: the endpoint takes a moment to lead to it.
	Awaited bool
	// Storage identifies the storage behind the API server.
	Storage string
	// Etcd is what there is to tell about its database.
	Etcd etcd.Report
	// Stopped names the components beside the API server that do not run.
	Stopped string
	// Config identifies what is ours of the cluster-wide configuration, as it is there: whoever changes, deletes or restores
	// any of it changes that. Empty while it could not be read.
	Config string
}

const (
	// askers is how many clusters are asked at the same time. Each that does not answer takes one for questionTime.
	askers = 32
	// restPeriod is the pause between two questions to an API server that answers.
	restPeriod = 20 * time.Second
	// firstPause is the pause after the first question without an answer. It grows to restPeriod.
	firstPause = 500 * time.Millisecond
	// doubtPause is the pause before a look whether a component runs that seems not to.
	doubtPause = 5 * time.Second
	// watchPause is the pause between two questions after a change of the configuration, for watchTime: k0s restarts components
	// then, and one that does not come back is told as soon as its lease has ended.
	watchPause, watchTime = time.Second, leaseLife + 2*doubtPause
	// doubts is how many questions in a row must fail before an API server that has answered is said not to.
	doubts = 3
)

// Clusters asks each hosted cluster once in a while whether it is ready, all of them outside of the reconcile workers: an
// address that does not answer holds up nobody. It is a source of the controller.
type Clusters struct {
	pool       *workload.Pool
	pods       *http.Client
	fieldOwner string
	questions  workqueue.TypedDelayingInterface[client.ObjectKey]

	mutex   sync.Mutex
	asked   map[client.ObjectKey]*asked
	control workqueue.TypedRateLimitingInterface[reconcile.Request]
}

// asked is a cluster that is asked.
type asked struct {
	access   Access
	answer   Answer
	failures int
	database database
	elected  elected
	// changed is when the configuration of a cluster that had one was changed.
	changed time.Time
}

// NewClusters returns access to hosted clusters. Objects in them are written as fieldOwner.
func NewClusters(options workload.DirectOptions, fieldOwner string) *Clusters {
	kinds := meta.NewDefaultRESTMapper(nil)
	kinds.Add(configVersion().WithKind("ClusterConfig"), meta.RESTScopeNamespace)
	kinds.Add(corev1.SchemeGroupVersion.WithKind("Event"), meta.RESTScopeNamespace)
	options.Mapper = kinds
	return &Clusters{
		pool: workload.NewPool(options), fieldOwner: fieldOwner, asked: map[client.ObjectKey]*asked{},
		pods: &http.Client{
			Transport:     &http.Transport{DisableKeepAlives: true, MaxResponseHeaderBytes: maxEtcdResponse},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
		questions: workqueue.NewTypedDelayingQueue[client.ObjectKey](),
	}
}

// Start implements source.Source: it begins to ask, and ends with ctx.
func (c *Clusters) Start(ctx context.Context, control workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	c.mutex.Lock()
	c.control = control
	c.mutex.Unlock()
	context.AfterFunc(ctx, c.questions.ShutDown)
	for range askers {
		go c.work(ctx)
	}
	return nil
}

func (c *Clusters) work(ctx context.Context) {
	for {
		key, shutdown := c.questions.Get()
		if shutdown {
			return
		}
		if pause := c.ask(ctx, key); pause > 0 {
			c.questions.AddAfter(key, pause)
		}
		c.questions.Done(key)
	}
}

// Answer implements HostedClusters.
func (c *Clusters) Answer(access Access) Answer {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	known, found := c.asked[access.ControlPlane]
	if !found {
		known = &asked{}
		c.asked[access.ControlPlane] = known
	}
	if len(access.Kubeconfig) == 0 &&
		len(access.Paths) > 0 { // Its Secret is being made again, and the old one still works.
		access.Kubeconfig = known.access.Kubeconfig
	}
	if !slices.Equal(known.access.Kubeconfig, access.Kubeconfig) || !slices.Equal(known.access.Paths, access.Paths) ||
		!slices.Equal(known.access.Etcd, access.Etcd) {
		known.failures, known.elected = 0, nil
		c.questions.Add(access.ControlPlane)
	}
	known.access = access
	if len(access.Kubeconfig) == 0 {
		known.answer.ProbeResult, known.answer.Awaited = workload.ProbeResult{}, true
	}
	return known.answer
}

// ask asks one cluster and answers how long to wait until the next question; 0 when nobody is interested any more.
func (c *Clusters) ask(ctx context.Context, key client.ObjectKey) time.Duration {
	c.mutex.Lock()
	known, found := c.asked[key]
	if !found {
		c.mutex.Unlock()
		return 0
	}
	access, config := known.access, known.answer.Config
	c.mutex.Unlock()

	answer, renewals := c.question(ctx, access)
	answer.Etcd = known.database.ask(ctx, c.pods, access.Etcd)

	c.mutex.Lock()
	defer c.mutex.Unlock()
	answer.Stopped = known.answer.Stopped // A look that fails is no evidence.
	if answer.Config == "" || known.answer.Config != config {
		answer.Config = known.answer.Config // As above, or it was applied after that look.
	}
	var doubtful bool
	now := clock.RealClock{}.Now()
	if renewals != nil {
		known.elected, doubtful = known.elected.look(now, known.changed, access.Elected, renewals)
		answer.Stopped = known.elected.stopped(now)
	}
	if known.believes(answer) {
		c.control.Add(reconcile.Request{NamespacedName: key})
	}
	switch {
	case answer.OK() && now.Sub(known.changed) < watchTime:
		return watchPause
	case doubtful:
		return doubtPause
	case answer.Etcd.HasLearner():
		return membersPause
	case answer.OK():
		return restPeriod
	default:
		return min(restPeriod, firstPause<<min(known.failures-1, 6))
	}
}

// believes takes an answer, and tells whether it is news. A failure counts when it has been repeated.
func (a *asked) believes(answer Answer) bool {
	a.failures++
	if answer.OK() {
		a.failures = 0
	}
	answer.Awaited = a.answer.Awaited && !answer.OK() && (len(a.access.Kubeconfig) == 0 || a.failures <= doubts)
	if reflect.DeepEqual(answer, a.answer) || a.answer.OK() && !answer.OK() && a.failures < doubts {
		return false
	}
	a.answer = answer
	return true
}

func (c *Clusters) question(ctx context.Context, access Access) (Answer, map[string]string) {
	if len(access.Kubeconfig) == 0 {
		return Answer{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, questionTime)
	defer cancel()
	defer c.pool.Forget(access.ControlPlane) // The next question makes a new connection anyway.
	evidence := c.pool.Probe(ctx, access.ControlPlane, access.Kubeconfig, "/readyz")
	if !evidence.OK() {
		return Answer{ProbeResult: evidence}, nil
	}
	direct, err := c.pool.Get(access.ControlPlane, access.Kubeconfig)
	if err != nil {
		return Answer{ProbeResult: workload.ProbeResult{Message: err.Error()}}, nil
	}
	storage, evidence := direct.StorageID(ctx)
	renewals, _ := direct.LeaseRenewTimes(ctx)
	return Answer{ProbeResult: evidence, Storage: storage, Config: c.config(ctx, access)}, renewals
}

// Ask implements HostedClusters.
func (c *Clusters) Ask(controlPlane client.ObjectKey) { c.questions.Add(controlPlane) }

// Forget implements HostedClusters.
func (c *Clusters) Forget(controlPlane client.ObjectKey) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	delete(c.asked, controlPlane)
	c.pool.Forget(controlPlane)
}

// ApplyConfig implements HostedClusters: fields that are no longer in the configuration are removed again.
func (c *Clusters) ApplyConfig(ctx context.Context, access Access, config *unstructured.Unstructured) (bool, error) {
	cluster, err := c.cluster(access)
	if err != nil {
		return false, err
	}
	if done, err := cluster.Apply(ctx, config); err != nil || !done {
		return false, err
	}
	applied := c.config(ctx, access)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if known, found := c.asked[access.ControlPlane]; found && applied != "" {
		if known.answer.Config != hashOfConfig(nil) {
			known.changed = clock.RealClock{}.Now()
			c.questions.Add(access.ControlPlane)
		}
		known.answer.Config = applied
	}
	return applied != "", nil
}

// config reads what Answer.Config is.
func (c *Clusters) config(ctx context.Context, access Access) string {
	cluster, err := c.cluster(access)
	if err != nil {
		return ""
	}
	live := &metav1.PartialObjectMetadata{}
	live.SetGroupVersionKind(configVersion().WithKind("ClusterConfig"))
	err = cluster.Client.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: "k0s"}, live)
	if err != nil && !apierrors.IsNotFound(err) {
		return ""
	}
	// A field that somebody else changes is not ours any more, and the time is that of our last change.
	ours := slices.DeleteFunc(live.ManagedFields, func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Manager != c.fieldOwner || entry.Operation != metav1.ManagedFieldsOperationApply
	})
	return hashOfConfig(ours)
}

func hashOfConfig(ours []metav1.ManagedFieldsEntry) string {
	hash, _ := k0sconfig.Hash("1", slices.Concat(ours)) // None is none, whether there is a list or not.
	return strings.TrimPrefix(hash, "1-")               // What is recorded is as long as kubectl describe shows.
}

// Opinion implements HostedClusters.
func (c *Clusters) Opinion(ctx context.Context, access Access) (clusterconfig.Status, error) {
	cluster, err := c.cluster(access)
	if err != nil {
		return clusterconfig.Status{}, err
	}
	return cluster.Status(ctx, configVersion())
}

func (c *Clusters) cluster(access Access) (clusterconfig.Access, error) {
	direct, err := c.pool.Get(access.ControlPlane, access.Kubeconfig)
	if err != nil {
		return clusterconfig.Access{}, fmt.Errorf("connecting to the hosted cluster: %w", err)
	}
	reader, err := direct.Client()
	return clusterconfig.Access{Client: reader, FieldOwner: c.fieldOwner}, err
}

// configVersion is where k0s serves its cluster-wide configuration.
func configVersion() schema.GroupVersion {
	return schema.GroupVersion{Group: "k0s.k0sproject.io", Version: "v1beta1"}
}
