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
	return &Applier{client: a.client, fieldOwner: a.fieldOwner, limit: &limit{writes: writes}}
}

type limit struct {
	writes  int
	written []client.Object
}

// write makes a request that leaves its live state in object, if the limit allows.
func (a *Applier) write(ctx context.Context, object client.Object, request func() error) error {
	if a.limit == nil {
		return request()
	}
	if len(a.limit.written) >= a.limit.writes {
		for _, written := range a.limit.written {
			a.settle(ctx, written, false)
		}
		return ErrLimit
	}
	if err := request(); err != nil {
		return err
	}
	a.limit.written = append(a.limit.written, object)
	return nil
}
