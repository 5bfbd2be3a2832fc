// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	k0smotronv1 "github.com/k0smotron/k0smotron/bootstrap/api/k0smotron/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
)

// BootstrapSecret returns the Secret that makes the token of a JoinTokenRequest valid in the workload cluster.
func BootstrapSecret(s *state.TokenRequest, password string) (*corev1.Secret, error) {
	ttl, err := time.ParseDuration(cmp.Or(s.Request.Spec.Expiry, k0smotronv1.DefaultExpiry))
	if err != nil {
		return nil, fmt.Errorf("reading spec.expiry: %w", err)
	}
	token := jointoken.Token{ID: s.Issuance().ID, Secret: password}
	secret := jointoken.BootstrapSecret(token, jointoken.Worker, s.Now.Add(ttl))
	secret.Data[jointoken.DescriptionKey] = []byte(s.Description())
	return secret, nil
}

// TokenSecret returns the Secret from which users read the token of a JoinTokenRequest.
func TokenSecret(s *state.TokenRequest, token jointoken.Token) (*corev1.Secret, error) {
	info := s.JoinInfo.Value
	encoded, err := jointoken.Join{Role: jointoken.Worker, URL: info.WorkerURL, CA: info.CA, Token: token}.Encode()
	if err != nil {
		return nil, conditions.Failure(contract.InvalidJoinInfo, err)
	}
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace:   s.Request.Namespace,
			Name:        s.Request.Name,
			Labels:      contract.ClusterLabels(s.Request.Spec.ClusterName),
			Annotations: map[string]string{contract.IssuanceAnnotation: s.Annotation(s.Issuance())},
		},
		Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{k0smotronv1.TokenKey: []byte(encoded)},
	}, nil
}
