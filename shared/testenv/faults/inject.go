// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// errKilled is returned for every call of a killed manager, which is discarded after the current reconcile.
var errKilled = errors.New("the manager is killed")

// injector counts a manager's API calls and injects a fault into one of them. It is not safe for concurrent use.
type injector struct {
	plan     plan
	killed   bool
	writes   []string
	reads    int
	changes  int
	stale    map[int]string
	previous previousVersions
}

func newInjector(p plan) *injector {
	return &injector{plan: p, stale: map[int]string{}, previous: previousVersions{}}
}

// restart lets the next manager run without faults.
func (i *injector) restart() {
	i.killed = false
	i.plan = plan{}
}

func (i *injector) clients(env Environment) Clients {
	return Clients{
		Namespace:      env.Namespace,
		Management:     i.faulty(management, env.Management),
		ManagementLive: i.live(env.Management),
		Workload:       i.faulty(workload, env.Workload),
		WorkloadLive:   i.live(env.Workload),
	}
}

// faulty returns the client into which faults are injected.
func (i *injector) faulty(s server, c client.WithWatch) client.WithWatch {
	if c == nil {
		return nil
	}
	funcs := s.interceptWrites(i.write)
	funcs.Get = func(
		ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, opts ...client.GetOption,
	) error {
		id := s.identify(c, object)
		id.key = key
		return i.get(id, object, func() error { return c.Get(ctx, key, object, opts...) })
	}
	funcs.List = func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
		rewind := func() ([]runtime.Object, error) { return i.previous.rewind(s, c, list, opts) }
		return i.list(list, func() error { return c.List(ctx, list, opts...) }, rewind)
	}
	return interceptor.NewClient(c, funcs)
}

// recorded returns the client for Scenario.Advance. It injects no faults but records previous versions for stale reads.
func (i *injector) recorded(s server, c client.WithWatch) client.WithWatch {
	if c == nil {
		return nil
	}
	return interceptor.NewClient(c, s.interceptWrites(i.record))
}

// live returns a reader that is never stale, but fails after the manager is killed.
func (i *injector) live(c client.WithWatch) client.Reader {
	if c == nil {
		return nil
	}
	return interceptor.NewClient(c, interceptor.Funcs{
		Get: func(
			ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, opts ...client.GetOption,
		) error {
			if i.killed {
				return errKilled
			}
			return c.Get(ctx, key, object, opts...)
		},
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			if i.killed {
				return errKilled
			}
			return c.List(ctx, list, opts...)
		},
	})
}

// call is a pending write.
type call struct {
	verb   string
	object identity
	client client.Client
	do     func() error
	// created is the object passed to a create request.
	created client.Object
}

// write performs a manager's write and injects the fault if it is planned for this call.
func (i *injector) write(ctx context.Context, c call) error {
	if i.killed {
		return errKilled
	}
	i.writes = append(i.writes, fmt.Sprintf("%s %s", c.verb, c.object))
	mode := Mode("")
	if i.plan.mode != StaleRead && i.plan.call == len(i.writes) {
		mode = i.plan.mode
	}
	switch mode {
	case FailWrite:
		return apierrors.NewServiceUnavailable("injected fault: the write failed")
	case KillBefore:
		i.killed = true
		return errKilled
	case KillAfter:
		err := i.record(ctx, c)
		i.killed = true
		return errors.Join(errKilled, err)
	case LoseResponse:
		if err := i.record(ctx, c); err != nil {
			return err
		}
		return apierrors.NewTimeoutError("injected fault: the write succeeded, but the response was lost", 0)
	default:
		return i.record(ctx, c)
	}
}

// record performs a write and saves the previous version of the object.
func (i *injector) record(ctx context.Context, c call) error {
	before, err := read(ctx, c.client, c.object)
	if err != nil {
		return err
	}
	if err := c.do(); err != nil {
		return err
	}
	written := c.object
	if c.created != nil {
		written = c.object.server.identify(c.client, c.created) // A generated name is known only after the write.
	}
	after, err := read(ctx, c.client, written)
	if err != nil {
		return err
	}
	if before.GetResourceVersion() != after.GetResourceVersion() {
		i.changes++
		i.previous[written] = before
	}
	return nil
}

func (i *injector) get(id identity, object client.Object, do func() error) error {
	if i.killed {
		return errKilled
	}
	i.reads++
	old, known := i.previous[id]
	if known {
		i.stale[i.reads] = "get " + id.String()
	}
	if !known || !i.isStale() {
		return do()
	}
	if old.Object == nil {
		return apierrors.NewNotFound(id.resource(), id.key.Name)
	}
	return fill(object, old)
}

func (i *injector) list(list client.ObjectList, do func() error, rewind func() ([]runtime.Object, error)) error {
	if i.killed {
		return errKilled
	}
	i.reads++
	if err := do(); err != nil {
		return err
	}
	old, err := rewind()
	if err != nil || old == nil {
		return err
	}
	i.stale[i.reads] = fmt.Sprintf("list %T", list)
	if !i.isStale() {
		return nil
	}
	return replaceItems(list, old)
}

func (i *injector) isStale() bool { return i.plan.mode == StaleRead && i.plan.call == i.reads }

// interceptWrites returns interceptors that pass each write to the given function.
func (s server) interceptWrites(write func(context.Context, call) error) interceptor.Funcs {
	return interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			create := func() error { return c.Create(ctx, o, opts...) }
			return write(ctx, call{verb: "create", object: s.identify(c, o), client: c, do: create, created: o})
		},
		Update: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.UpdateOption) error {
			update := func() error { return c.Update(ctx, o, opts...) }
			return write(ctx, call{verb: "update", object: s.identify(c, o), client: c, do: update})
		},
		Patch: func(
			ctx context.Context, c client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption,
		) error {
			patch := func() error { return c.Patch(ctx, o, p, opts...) }
			return write(ctx, call{verb: "patch", object: s.identify(c, o), client: c, do: patch})
		},
		Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			remove := func() error { return c.Delete(ctx, o, opts...) }
			return write(ctx, call{verb: "delete", object: s.identify(c, o), client: c, do: remove})
		},
		Apply: func(
			ctx context.Context, c client.WithWatch, o runtime.ApplyConfiguration, opts ...client.ApplyOption,
		) error {
			apply := func() error { return c.Apply(ctx, o, opts...) }
			return write(ctx, call{verb: "apply", object: s.identifyApplied(o), client: c, do: apply})
		},
		SubResourcePatch: func(
			ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch,
			opts ...client.SubResourcePatchOption,
		) error {
			patch := func() error { return c.SubResource(sub).Patch(ctx, o, p, opts...) }
			return write(ctx, call{verb: "patch " + sub + " of", object: s.identify(c, o), client: c, do: patch})
		},
		SubResourceUpdate: func(
			ctx context.Context, c client.Client, sub string, o client.Object, opts ...client.SubResourceUpdateOption,
		) error {
			update := func() error { return c.SubResource(sub).Update(ctx, o, opts...) }
			return write(ctx, call{verb: "update " + sub + " of", object: s.identify(c, o), client: c, do: update})
		},
		SubResourceApply: func(
			ctx context.Context, c client.Client, sub string, o runtime.ApplyConfiguration,
			opts ...client.SubResourceApplyOption,
		) error {
			apply := func() error { return c.SubResource(sub).Apply(ctx, o, opts...) }
			return write(ctx, call{verb: "apply " + sub + " of", object: s.identifyApplied(o), client: c, do: apply})
		},
	}
}
