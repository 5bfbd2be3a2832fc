// SPDX-License-Identifier: Apache-2.0

package double

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
)

// machineReconciler simulates Cluster API and the providers for one Machine.
type machineReconciler struct {
	*Double

	cluster *clusterv1.Cluster
	machine *clusterv1.Machine
	all     []*clusterv1.Machine
}

func (c machineReconciler) step(ctx context.Context) error {
	step := c.reconcile
	if !c.machine.DeletionTimestamp.IsZero() {
		step = c.terminate
	}
	if err := step(ctx); err != nil {
		return fmt.Errorf("reconciling Machine %s: %w", c.machine.Name, err)
	}
	return nil
}

// reconcile follows the order of Cluster API's Machine controller and skips missing objects.
func (c machineReconciler) reconcile(ctx context.Context) error {
	config, infra := &bootstrapv1.K0sControllerConfig{}, c.infraMachine()
	config.Namespace, config.Name = c.machine.Namespace, c.machine.Spec.Bootstrap.ConfigRef.Name
	for _, child := range []client.Object{config, infra} {
		if err := c.adopt(ctx, child); err != nil {
			return err
		}
	}
	if err := c.createBootstrapData(ctx, config); err != nil {
		return err
	}
	if err := c.provision(ctx, config, infra); err != nil {
		return err
	}
	return c.report(ctx, config, infra)
}

func (c machineReconciler) infraMachine() *unstructured.Unstructured {
	ref := c.machine.Spec.InfrastructureRef
	infra := k0scluster.Empty(testenv.InfraGroupVersion.WithKind(ref.Kind), ref.Name)
	infra.SetNamespace(c.machine.Namespace)
	return infra
}

// adopt reads a child object and replaces its control plane owner with the Machine.
func (c machineReconciler) adopt(ctx context.Context, child client.Object) error {
	err := c.options.Management.Get(ctx, client.ObjectKeyFromObject(child), child)
	if err != nil {
		return client.IgnoreNotFound(err)
	}
	return patch(ctx, c.options.Management, child, func() error {
		child.SetOwnerReferences(slices.DeleteFunc(child.GetOwnerReferences(), func(o metav1.OwnerReference) bool {
			return o.Kind == c.cluster.Spec.ControlPlaneRef.Kind
		}))
		if err := controllerutil.SetControllerReference(c.machine, child, c.options.Management.Scheme()); err != nil {
			return fmt.Errorf("owning %s: %w", child.GetName(), err)
		}
		return nil
	})
}

// report copies the status of the config and the infrastructure machine to the Machine.
func (c machineReconciler) report(
	ctx context.Context,
	config *bootstrapv1.K0sControllerConfig,
	infra client.Object,
) error {
	if err := patch(ctx, c.options.Management, c.machine, func() error {
		controllerutil.AddFinalizer(c.machine, clusterv1.MachineFinalizer)
		if name := config.Status.DataSecretName; name != "" {
			c.machine.Spec.Bootstrap.DataSecretName = new(name)
		}
		if host := c.controllers[c.machine.Name]; host != nil && infra.GetUID() != "" {
			c.machine.Spec.ProviderID = host.providerID()
		}
		return nil
	}); err != nil {
		return err
	}
	return patchStatus(ctx, c.options.Management, c.machine, func() { c.fillStatus(config) })
}

func (c machineReconciler) fillStatus(config *bootstrapv1.K0sControllerConfig) {
	status := &c.machine.Status
	status.Phase = string(clusterv1.MachinePhasePending)
	if config.Status.DataSecretName != "" {
		status.Initialization.BootstrapDataSecretCreated = new(true)
		status.Phase = string(clusterv1.MachinePhaseProvisioning)
	}
	host := c.controllers[c.machine.Name]
	if host == nil {
		return
	}
	status.Phase = string(clusterv1.MachinePhaseProvisioned)
	status.Initialization.InfrastructureProvisioned = new(true)
	status.Addresses = clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalIP, Address: host.address}}
	if host.worker && host.joined {
		status.Phase = string(clusterv1.MachinePhaseRunning)
		status.NodeRef = clusterv1.MachineNodeReference{Name: host.host}
	}
}

// terminate completes the deletion of a Machine once it has no hooks.
func (c machineReconciler) terminate(ctx context.Context) error {
	switch {
	case c.hooked(clusterv1.PreDrainDeleteHookAnnotationPrefix):
		return c.reportWaiting(ctx, clusterv1.MachineDeletingWaitingForPreDrainHookReason)
	case c.hooked(clusterv1.PreTerminateDeleteHookAnnotationPrefix):
		return c.reportWaiting(ctx, clusterv1.MachineDeletingWaitingForPreTerminateHookReason)
	}
	c.powerOff(c.machine.Name)
	config := &bootstrapv1.K0sControllerConfig{}
	config.Namespace, config.Name = c.machine.Namespace, c.machine.Spec.Bootstrap.ConfigRef.Name
	for _, child := range []client.Object{c.infraMachine(), config, dataSecret(config)} {
		if err := client.IgnoreNotFound(c.options.Management.Delete(ctx, child)); err != nil {
			return fmt.Errorf("deleting %s: %w", child.GetName(), err)
		}
	}
	return patch(ctx, c.options.Management, c.machine, func() error {
		controllerutil.RemoveFinalizer(c.machine, clusterv1.MachineFinalizer)
		return nil
	})
}

func (c machineReconciler) hooked(prefix string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(c.machine.Annotations)), func(key string) bool {
		return strings.HasPrefix(key, prefix)
	})
}

func (c machineReconciler) reportWaiting(ctx context.Context, reason string) error {
	return patchStatus(ctx, c.options.Management, c.machine, func() {
		conditions.Set(c.machine, clusterv1.MachineDeletingCondition, conditions.True(reason, "waiting for hooks"))
	})
}

// patch applies change and writes the object if it differs.
func patch(ctx context.Context, c client.Client, object client.Object, change func() error) error {
	before, ok := object.DeepCopyObject().(client.Object)
	if !ok {
		return fmt.Errorf("copying %s: no object", object.GetName())
	}
	if err := change(); err != nil || equality.Semantic.DeepEqual(before, object) {
		return err
	}
	if err := c.Patch(ctx, object, client.MergeFrom(before)); err != nil {
		return fmt.Errorf("patching %T %s: %w", before, before.GetName(), err)
	}
	return nil
}

func patchStatus(ctx context.Context, c client.Client, object client.Object, change func()) error {
	before, ok := object.DeepCopyObject().(client.Object)
	if !ok {
		return fmt.Errorf("copying %s: no object", object.GetName())
	}
	change()
	if equality.Semantic.DeepEqual(before, object) {
		return nil
	}
	if err := c.Status().Patch(ctx, object, client.MergeFrom(before)); err != nil {
		return fmt.Errorf("patching the status of %s: %w", before.GetName(), err)
	}
	return nil
}

type properties = map[string]apiextensionsv1.JSONSchemaProps

// CRDs returns simplified versions of the CRDs that k0s installs.
func CRDs() []*apiextensionsv1.CustomResourceDefinition {
	open := apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: new(true)}
	return []*apiextensionsv1.CustomResourceDefinition{
		definition(
			k0scluster.EtcdMemberKind,
			apiextensionsv1.ClusterScoped,
			properties{"spec": memberSpec(), "status": memberStatus()},
		),
		definition(k0scluster.ControlNodeKind, apiextensionsv1.ClusterScoped, properties{"status": nodeStatus()}),
		definition(k0scluster.ClusterConfigKind, apiextensionsv1.NamespaceScoped, properties{"spec": open}),
	}
}

func text() apiextensionsv1.JSONSchemaProps { return apiextensionsv1.JSONSchemaProps{Type: "string"} }

func oneOf(values ...string) apiextensionsv1.JSONSchemaProps {
	schemaOf := text()
	for _, value := range values {
		schemaOf.Enum = append(schemaOf.Enum, apiextensionsv1.JSON{Raw: []byte(`"` + value + `"`)})
	}
	return schemaOf
}

func object(fields properties, required ...string) apiextensionsv1.JSONSchemaProps {
	return apiextensionsv1.JSONSchemaProps{Type: "object", Properties: fields, Required: required}
}

func list(item apiextensionsv1.JSONSchemaProps) apiextensionsv1.JSONSchemaProps {
	return apiextensionsv1.JSONSchemaProps{
		Type: "array", Items: &apiextensionsv1.JSONSchemaPropsOrArray{Schema: &item},
	}
}

func memberSpec() apiextensionsv1.JSONSchemaProps {
	return object(properties{"leave": {Type: "boolean"}})
}

func memberStatus() apiextensionsv1.JSONSchemaProps {
	id := text()
	id.Pattern = "^[a-fA-F0-9]+$"
	reported := list(object(properties{
		"type": oneOf("Joined"), "status": oneOf("True", "False", "Unknown"), "message": text(),
		"lastTransitionTime": {Type: "string", Format: "date-time"},
	}, "status", "type"))
	reported.XListType, reported.XListMapKeys = new("map"), []string{"type"}
	return object(properties{
		"peerAddress": text(), "memberID": id, "reconcileStatus": text(), "message": text(), "conditions": reported,
	}, "memberID", "peerAddress")
}

func nodeStatus() apiextensionsv1.JSONSchemaProps {
	addresses := list(object(properties{"type": text(), "address": text()}, "address", "type"))
	return object(properties{"addresses": addresses, "k0sVersion": text()})
}

func definition(
	kind schema.GroupVersionKind, scope apiextensionsv1.ResourceScope, fields properties,
) *apiextensionsv1.CustomResourceDefinition {
	singular := strings.ToLower(kind.Kind)
	fields["apiVersion"], fields["kind"], fields["metadata"] = text(), text(), object(nil)
	root := object(fields)
	version := apiextensionsv1.CustomResourceDefinitionVersion{
		Name: kind.Version, Served: true, Storage: true,
		Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &root},
	}
	if _, reports := fields["status"]; reports {
		version.Subresources = &apiextensionsv1.CustomResourceSubresources{
			Status: &apiextensionsv1.CustomResourceSubresourceStatus{},
		}
	}
	return &apiextensionsv1.CustomResourceDefinition{
		ObjectMeta: metav1.ObjectMeta{Name: singular + "s." + kind.Group},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: kind.Group, Scope: scope, Versions: []apiextensionsv1.CustomResourceDefinitionVersion{version},
			Names: apiextensionsv1.CustomResourceDefinitionNames{
				Kind: kind.Kind, ListKind: kind.Kind + "List", Plural: singular + "s", Singular: singular,
			},
		},
	}
}
