// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"errors"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// ErrLimit is returned in place of a write by an Applier that has made as many as Limited allows.
var ErrLimit = errors.New("the rest is left to the next pass")

// Limited is the Applier of one pass that creates and applies no more than so many objects. What is as wanted already does not
// count, so the next pass goes on where this one has ended: ErrLimit comes when reads show what was written.
func (a *Applier) Limited(writes int) *Applier {
	limited := *a
	limited.limit = &limit{writes: writes}
	return &limited
}

type limit struct {
	writes  int
	written []client.Object
}

// Yield ends the pass of a Limited Applier that has written anything: it returns ErrLimit when reads show that. Else it returns nil.
func (a *Applier) Yield(ctx context.Context) error {
	if a.limit == nil || len(a.limit.written) == 0 {
		return nil
	}
	for _, written := range a.limit.written {
		a.settle(ctx, written, false)
	}
	return ErrLimit
}

// write makes a request that leaves its live state in object, if the limit allows. It counts when it has changed something.
func (a *Applier) write(ctx context.Context, object client.Object, request func() (changed bool, err error)) error {
	if a.limit != nil && len(a.limit.written) >= a.limit.writes {
		return a.Yield(ctx)
	}
	changed, err := request()
	if a.limit != nil && changed && err == nil {
		a.limit.written = append(a.limit.written, object)
	}
	return err
}
