// SPDX-License-Identifier: Apache-2.0

package datastore

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/podstatus"
)

// externalEtcd stores the data in an etcd that the user operates. Several clusters can share it: each has its own client
// certificate and a key prefix, which its first pod claims.
type externalEtcd struct{ unmanaged }

func (e externalEtcd) Requirements() Requirements {
	return Requirements{SecretName: e.ControlPlane.Spec.Storage.External.SecretName}
}

func (e externalEtcd) Plan(p *plan.Plan, _ pki.Issuer) {
	secret := "Secret " + e.Requirements().SecretName + " (spec.storage.external.secretName)"
	if !e.requireSecret(p, secret, "the keys ca.crt, tls.crt and tls.key") {
		return
	}
	if _, err := e.parseSecret(); err != nil {
		p.Block(condition, controlplanev1.InvalidConfigurationReason, secret+": "+err.Error())
	}
}

func (e externalEtcd) Connection() Connection {
	// The prefix includes the namespace, because clusters in different namespaces can have the same name.
	connection := Connection{Prefix: cmp.Or(e.Identity.Prefix, "/"+e.ControlPlane.Namespace+"/"+e.Cluster.Name)}
	if _, err := e.parseSecret(); err == nil {
		connection.Usable = true
		connection.External.Endpoints = e.ControlPlane.Spec.Storage.External.Endpoints
		connection.External.CA = e.DatastoreSecret.Data[corev1.ServiceAccountRootCAKey]
	}
	return connection
}

// Health includes the warning of the container that claimed the prefix.
func (e externalEtcd) Health(p *plan.Plan) conditions.Result {
	result := e.unmanaged.Health(p)
	if result.Status != metav1.ConditionTrue {
		return result
	}
	for _, pod := range e.K0s.Pods {
		for _, c := range pod.Status.InitContainerStatuses {
			exit := c.State.Terminated
			if c.Name == desired.ContainerClaimPrefix && exit != nil && exit.ExitCode == 0 && exit.Message != "" {
				return conditions.True(controlplanev1.NotIsolatedReason, podstatus.Excerpt(exit.Message))
			}
		}
	}
	return result
}

// ClientCertificate keeps the running certificate while the Secret is missing or invalid.
func (e externalEtcd) ClientCertificate(p *plan.Plan, _ pki.Issuer) (pki.Pair, error) {
	if certificate, err := e.parseSecret(); err == nil {
		p.TrackExpiry(certificate.Leaf.NotAfter)
		data := e.DatastoreSecret.Data
		return pki.Pair{Cert: data[corev1.TLSCertKey], Key: data[corev1.TLSPrivateKeyKey]}, nil
	}
	return e.K0s.Revision.EtcdClient(), nil
}

func (e externalEtcd) parseSecret() (tls.Certificate, error) {
	data := cmp.Or(e.DatastoreSecret, &corev1.Secret{}).Data
	// ca.crt contains several certificates during a CA rotation.
	if !x509.NewCertPool().AppendCertsFromPEM(data[corev1.ServiceAccountRootCAKey]) {
		return tls.Certificate{}, errors.New("ca.crt must contain the etcd CA certificate")
	}
	certificate, err := tls.X509KeyPair(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey])
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("tls.crt and tls.key must be an etcd client certificate and its key: %w", err)
	}
	return certificate, nil
}
