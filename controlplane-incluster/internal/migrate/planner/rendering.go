// SPDX-License-Identifier: Apache-2.0

package planner

import (
	"cmp"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// checkRendering verifies that the provider can start k0s, and will not change the address of the Service.
func (p *Plan) checkRendering(c *Cluster) {
	spec := As[controlplanev1.K0smotronControlPlane](c.ControlPlane).Spec
	draft, err := desired.NewDraft(desired.Names{Namespace: c.Namespace, Cluster: c.Name}, spec)
	if err != nil {
		c.Findings.blockf(c.ControlPlane, "spec.patches: %v", err)
		return
	}
	if err := cmp.Or(p.checkK0s(c, spec), p.checkClaims(c, draft.K0s.Spec.Template.Spec.Volumes)); err != nil {
		c.Findings.blockf(c.ControlPlane, "%v", err)
	}
	c.Hosted.etcdPod = draft.Etcd.Spec.Template
	live := As[corev1.Service](c.Hosted.Service)
	for _, name := range []string{desired.PortAPI, desired.PortKonnectivity} {
		have, want := desired.PortNamed(live, name), desired.PortNamed(draft.Service, name)
		if live.Spec.Type != draft.Service.Spec.Type || have.Port != want.Port ||
			want.NodePort != 0 && have.NodePort != want.NodePort {
			c.Findings.blockf(c.Hosted.Service, "port %s would change from %s %d to %s %d; make spec.service of the control "+
				"plane match the Service", name, live.Spec.Type, have.Port, draft.Service.Spec.Type, want.Port)
		}
	}
}

// checkK0s uses the inputs that admission lacks: the Cluster's networks and the referenced objects.
func (p *Plan) checkK0s(c *Cluster, spec controlplanev1.K0smotronControlPlaneSpec) error {
	release, err := desired.ReleaseOf(spec.Version, spec.Image, spec.K0sBuild)
	if err != nil {
		return err
	}
	service := As[corev1.Service](c.Hosted.Service)
	k0s := desired.K0s{
		Names: desired.Names{Namespace: c.Namespace, Cluster: c.Name}, Settings: spec.ControlPlaneSettings,
		Release: release, Prefix: "/" + c.Name, DataSource: c.Hosted.dataSource,
		Endpoint: desired.Endpoint{
			Host: cmp.Or(spec.ExternalAddress, service.Name), Port: desired.PortNamed(service, desired.PortAPI).Port,
			KonnectivityPort: desired.PortNamed(service, desired.PortKonnectivity).Port,
		},
	}
	if cluster := p.Objects.Find(CAPICluster, c.Namespace, c.Name); cluster != nil {
		k0s.Network = As[clusterv1.Cluster](cluster).Spec.ClusterNetwork
	}
	contents := desired.Contents{}
	for _, reference := range desired.References(spec.ControlPlaneSettings) {
		if object := p.Objects.Find(Kind(reference.Kind+".v1."), c.Namespace, reference.Name); object != nil {
			contents[reference] = desired.Content{Data: files(object)}
		}
	}
	if k0s.Mounts, err = k0s.MountCopies(contents); err != nil {
		return err
	}
	if _, err := desired.ManifestsSecret(k0s.Names, spec.Manifests, contents, nil); err != nil {
		return err
	}
	_, err = k0s.Config()
	return err
}

func (p *Plan) checkClaims(c *Cluster, volumes []corev1.Volume) error {
	claims := map[string]*corev1.PersistentVolumeClaim{}
	for _, volume := range volumes {
		if source := volume.PersistentVolumeClaim; source != nil {
			if claim := p.Objects.Find(Claim, c.Namespace, source.ClaimName); claim != nil {
				claims[source.ClaimName] = As[corev1.PersistentVolumeClaim](claim)
			}
		}
	}
	_, err := desired.NeedsSingleNode(claims, *As[appsv1.StatefulSet](c.Hosted.K0s).Spec.Replicas)
	return err
}

func files(object Object) map[string][]byte {
	if KindOf(object) == Secret {
		return As[corev1.Secret](object).Data
	}
	configMap, data := As[corev1.ConfigMap](object), map[string][]byte{}
	maps.Copy(data, configMap.BinaryData)
	for key, value := range configMap.Data {
		data[key] = []byte(value)
	}
	return data
}

// mounts reports whether a k0smotron.io Cluster uses a Secret or ConfigMap as a volume.
func mounts(source, object Object) bool {
	volumes, _, _ := unstructured.NestedSlice(source.Object, "spec", "mounts")
	manifests, _, _ := unstructured.NestedSlice(source.Object, "spec", "manifests")
	return slices.ContainsFunc(append(volumes, manifests...), func(item any) bool {
		fields, _ := item.(map[string]any)
		volume := &unstructured.Unstructured{Object: fields}
		return KindOf(object) == Secret && Text(volume, "secret", "secretName") == object.GetName() ||
			KindOf(object) == ConfigMap && Text(volume, "configMap", "name") == object.GetName()
	})
}
