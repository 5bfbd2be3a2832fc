// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// InstallWriteWebhook installs a validating webhook that must admit every write of a [Writer]. The API server reaches
// the webhook through the cluster's nodes, so the writes also exercise that network path. InstallWriteWebhook returns
// once the webhook responds, and removes it when the test ends.
func (c Cluster) InstallWriteWebhook(t *testing.T) {
	t.Helper()
	const name = "guard"
	server := NewUnstartedServer(t, http.HandlerFunc(allow))
	authority, key, err := cert.GenerateSelfSignedCertKey(name+"."+metav1.NamespaceDefault+".svc", nil, nil)
	require.NoError(t, err)
	pair, err := tls.X509KeyPair(authority, key)
	require.NoError(t, err)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
	server.StartTLS()
	port := int32(server.Listener.Addr().(*net.TCPAddr).Port) //nolint:forcetypeassert // The listener is TCP.

	meta := metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name}
	service := &corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 443}}}}
	slice := &discoveryv1.EndpointSlice{
		ObjectMeta: *meta.DeepCopy(), AddressType: discoveryv1.AddressTypeIPv4,
		Endpoints: []discoveryv1.Endpoint{{Addresses: []string{layout.HostIP}}},
		Ports:     []discoveryv1.EndpointPort{{Name: new(""), Port: new(port), Protocol: new(corev1.ProtocolTCP)}},
	}
	slice.Labels = map[string]string{discoveryv1.LabelServiceName: name}
	webhook := &admissionregistrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Webhooks: []admissionregistrationv1.ValidatingWebhook{{
			Name: "guard.lab.k0smotron.io", AdmissionReviewVersions: []string{"v1"},
			FailurePolicy: new(admissionregistrationv1.Fail), SideEffects: new(admissionregistrationv1.SideEffectClassNone),
			ObjectSelector: &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{
				Key: writtenLabel, Operator: metav1.LabelSelectorOpExists,
			}}},
			Rules: []admissionregistrationv1.RuleWithOperations{{
				Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create},
				Rule: admissionregistrationv1.Rule{
					APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"configmaps"},
				},
			}},
			ClientConfig: admissionregistrationv1.WebhookClientConfig{
				Service:  &admissionregistrationv1.ServiceReference{Namespace: meta.Namespace, Name: name},
				CABundle: authority,
			},
		}},
	}
	workload := c.Workload(t)
	for _, object := range []client.Object{service, slice, webhook} {
		require.NoError(t, workload.Create(t.Context(), object))
		t.Cleanup(func() {
			assert.NoError(t, client.IgnoreNotFound(workload.Delete(context.WithoutCancel(t.Context()), object)))
		})
	}
	// kube-proxy needs a moment to program the new Service.
	Eventually(t, time.Minute, func() error {
		probe := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
			Namespace: meta.Namespace, GenerateName: name + "-", Labels: map[string]string{writtenLabel: ""},
		}}
		return workload.Create(t.Context(), probe, client.DryRunAll)
	})
}

// NewUnstartedServer returns an HTTP server that lab machines can reach. The caller starts it. It is closed when the
// test ends.
func NewUnstartedServer(t *testing.T, handler http.Handler) *httptest.Server {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", net.JoinHostPort(layout.HostIP, "0"))
	require.NoError(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute}}
	t.Cleanup(server.Close)
	return server
}

func allow(w http.ResponseWriter, r *http.Request) {
	review := admissionv1.AdmissionReview{}
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil || review.Request == nil {
		http.Error(w, "no AdmissionReview", http.StatusBadRequest)
		return
	}
	review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(review); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

// StartLogReader repeatedly reads a pod's log, which exercises the path from the API server to the kubelet. The stop
// function returns the longest period in which reads failed.
func (c Cluster) StartLogReader(t *testing.T) (stop func() time.Duration) {
	t.Helper()
	config, err := c.workloadConfig(t.Context())
	require.NoError(t, err)
	workload, err := kubernetes.NewForConfig(config)
	require.NoError(t, err)
	pods := workload.CoreV1().Pods(metav1.NamespaceSystem)

	var log *rest.Request
	read := func(ctx context.Context) error {
		// Unlike DoRaw, Stream includes the server's message in its error.
		stream, err := log.Stream(ctx)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, stream)
		return errors.Join(err, stream.Close())
	}
	// The kubelet receives its serving certificate shortly after it joins, and pods outlive a deleted Node for a while.
	Eventually(t, 3*time.Minute, func() error {
		list, err := pods.List(t.Context(), metav1.ListOptions{LabelSelector: "k8s-app=kube-proxy"})
		if err != nil || len(list.Items) == 0 {
			return errors.Join(errors.New("found no kube-proxy pod"), err)
		}
		log = pods.GetLogs(list.Items[0].Name, &corev1.PodLogOptions{TailLines: new(int64(1))})
		return read(t.Context())
	})

	ctx, cancel := context.WithCancel(t.Context())
	done, reads := make(chan struct{}), outages{}
	reads.start(time.Now())
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			if err := read(ctx); ctx.Err() == nil {
				reads.record(time.Now(), err)
			}
			time.Sleep(100 * time.Millisecond)
		}
	}()
	return func() time.Duration {
		cancel()
		<-done
		longest, err := reads.longest(time.Now())
		t.Logf("%d log reads failed; the longest outage lasted %.1f s: %v", reads.failures, longest.Seconds(), err)
		return longest
	}
}
