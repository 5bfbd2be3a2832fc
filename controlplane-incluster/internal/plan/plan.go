// SPDX-License-Identifier: Apache-2.0

// Package plan describes the result of a reconcile's decisions as data: the writes to perform, their Events, and the
// problems to report. Packages decide, datastore and backup build the plan, and package controller executes it.
package plan

import (
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/endpoint"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Required is the condition of a step whose failure aborts the rest of the plan.
const Required = ""

// Plan is the result of the decisions of one reconcile. Executing it adds to Blocked and Failed.
type Plan struct {
	// Steps are executed in order.
	Steps []Step
	// Blocked contains the conditions that are False because of a missing or invalid input, by type.
	Blocked map[string]conditions.Result
	// Failed contains unexpected errors by condition type. The remaining steps of such a condition are skipped.
	Failed map[string]error
	// RequeueAfter is 0 if only a watch needs to trigger the next reconcile.
	RequeueAfter time.Duration

	// Pairs are the CAs and keys that the cluster uses. Unavailable pairs have no entry.
	Pairs map[pki.Purpose]pki.Pair
	// Encryption selects the keys for Secrets. RewriteFailure is the result of executing [RewriteSecrets].
	Encryption     encryption.Decision
	RewriteFailure string
	// CertificatesExpiry is the earliest expiry of all certificates in use.
	CertificatesExpiry time.Time
	Endpoint           endpoint.Decision
	// Config is the desired k0s configuration, or nil if it cannot be computed.
	Config *k0sconfig.Config
	// ConfigReconciled reports whether k0s has reconciled the cluster-wide part of Config.
	ConfigReconciled bool
	// Deployment, EtcdCanary and EtcdStatefulSets are desired objects. Applying them fills in their live state.
	Deployment, EtcdCanary *appsv1.Deployment
	EtcdStatefulSets       []*appsv1.StatefulSet
	// EtcdReplicas is the desired number of etcd members, and EtcdOutdated the number of members that must restart.
	EtcdReplicas, EtcdOutdated int
	// EtcdMinorUpgrade is the desired etcd image if it has a higher minor version than the running one.
	EtcdMinorUpgrade string
	// EtcdStep is the next etcd membership change, or the reason for waiting.
	EtcdStep etcd.Step
	// RollbackSpecErr explains why the version that a rollback needs cannot be rendered.
	RollbackSpecErr error
	// DeferredUpdates names the components that keep a pod template from an earlier provider version.
	DeferredUpdates []string
}

// Step is a sequence of writes that stops at the first error.
type Step struct {
	// Condition is the type of the condition that reports a failure, or [Required].
	Condition string
	Event     Event
	Actions   []Action
	// Independent means that a failure is reported, but does not skip the remaining steps of the condition.
	Independent bool
}

// New returns an empty plan.
func New() *Plan {
	return &Plan{Blocked: map[string]conditions.Result{}, Failed: map[string]error{}, Pairs: map[pki.Purpose]pki.Pair{}}
}

// Add appends a step with the default Events.
func (p *Plan) Add(condition string, actions ...Action) {
	p.AddWithEvent(condition, Event{}, actions...)
}

// AddWithEvent appends a step that emits event if it changes anything.
func (p *Plan) AddWithEvent(condition string, event Event, actions ...Action) {
	p.Steps = append(p.Steps, Step{Condition: condition, Event: event, Actions: actions})
}

// Apply appends steps that create or update child objects.
func (p *Plan) Apply(condition string, objects ...client.Object) {
	for _, object := range objects {
		p.Add(condition, Apply{Object: object})
	}
}

// Delete appends a step that deletes an object. cause appears in the Event.
func (p *Plan) Delete(condition string, object client.Object, cause string) {
	p.AddWithEvent(condition, Because(cause), Delete{Object: object})
}

// WatchSecret labels a user-provided Secret with the cluster name, because the cache only contains labeled Secrets.
func (p *Plan) WatchSecret(condition, cluster string, secret *corev1.Secret) {
	if metav1.HasLabel(secret.ObjectMeta, clusterv1.ClusterNameLabel) {
		return
	}
	labeled := &corev1.Secret{}
	labeled.Namespace, labeled.Name, labeled.Labels = secret.Namespace, secret.Name, contract.ClusterLabels(cluster)
	p.AddWithEvent(condition, Because("added the cluster name label to watch it for changes"),
		Apply{Object: labeled, Live: secret, Unowned: true})
}

// Block sets a condition to False, unless it is already blocked. It does not skip any steps.
func (p *Plan) Block(condition, reason, message string) {
	if _, blocked := p.Blocked[condition]; !blocked {
		p.Blocked[condition] = conditions.False(reason, message)
	}
}

// Requeue requests another reconcile within the delay. A delay of 0 has no effect.
func (p *Plan) Requeue(after time.Duration) { p.RequeueAfter = state.Sooner(p.RequeueAfter, after) }

// TrackExpiry includes a time in CertificatesExpiry.
func (p *Plan) TrackExpiry(expiry time.Time) {
	if p.CertificatesExpiry.IsZero() || expiry.Before(p.CertificatesExpiry) {
		p.CertificatesExpiry = expiry
	}
}

// TrackCertificate includes a pair in CertificatesExpiry. It ignores pairs without a certificate.
func (p *Plan) TrackCertificate(pair pki.Pair) {
	if certificate, err := pki.ParseCertificate(pair.Cert); err == nil {
		p.TrackExpiry(certificate.NotAfter)
	}
}
