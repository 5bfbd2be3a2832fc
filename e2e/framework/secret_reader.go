// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"fmt"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// decryptionError matches the errors of an API server that lacks a key.
var decryptionError = regexp.MustCompile(`(?i)transform|decrypt|encrypted data|no matching (prefix|key)|corrupt`)

// ReadSecrets continuously updates the Secret default/heartbeat, and reads it and default/canary from etcd. Each request
// has its own connection, so that it can reach any API server. The returned function stops, and fails the test if a
// Secret could not be decrypted.
func ReadSecrets(t *testing.T, kubeconfig string) (stop func()) {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	require.NoError(t, err)
	config.Timeout, config.QPS, config.NextProtos = requestTimeout, -1, []string{"http/1.1"}
	api := typedcorev1.NewForConfigOrDie(config).RESTClient()
	var sent, failed int
	send := func(request *rest.Request, name string) {
		sent++
		err := request.Namespace(metav1.NamespaceDefault).Resource("secrets").Name(name).
			SetHeader("Connection", "close").MaxRetries(0).Do(t.Context()).Error()
		if err != nil {
			failed++
			t.Logf("Secret %s: %v", name, err)
			assert.NotRegexp(t, decryptionError, err.Error())
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; <-time.After(500 * time.Millisecond) {
			send(api.Patch(types.MergePatchType).Body(fmt.Appendf(nil, `{"stringData":{"n":"%d"}}`, sent)), "heartbeat")
			send(api.Get(), "heartbeat")
			send(api.Get(), "canary")
		}
	})
	return func() {
		cancel()
		running.Wait()
		t.Logf("%d requests for Secrets, of which %d failed", sent, failed)
		assert.Less(t, failed, sent/5, "most requests must reach an API server")
	}
}
