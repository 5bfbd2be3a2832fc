// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/spf13/pflag"

	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/etcddb/maintenance"
	"github.com/k0smotron/k0smotron/shared/podstatus"
)

// maintainTimeout leaves time for the listing within the deadline of a check.
const maintainTimeout = 6 * time.Minute

// maintainCommand reports failures in its result and succeeds, so that they block neither a backup nor a check.
func maintainCommand(flags *pflag.FlagSet) func(context.Context) error {
	m := &maintainer{}
	m.addFlags(flags)
	flags.BoolVar(&m.defragment, "defragment", false, "Defragment members even if the database is not full.")
	pkiDir := flags.String("pki", "", "Directory with the cluster's CAs.")
	file := flags.String("report", "", "File to which the result is written for the manager.")
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, maintainTimeout)
		defer cancel()
		err := m.open(ctx, *pkiDir)
		if err == nil {
			err = m.run(ctx)
		}
		if err != nil {
			m.result.Problem = podstatus.Excerpt(err.Error())
		}
		return os.WriteFile(*file, []byte(etcddb.MaintenanceFormat().Encode(m.result)), 0o600)
	}
}

type maintainer struct {
	cluster

	defragment bool
	members    []*member
	result     etcddb.Maintenance
}

func (m *maintainer) run(ctx context.Context) (failure error) {
	for _, node := range m.nodes {
		connected, err := m.connect(ctx, node)
		if failure = cmp.Or(failure, err); err == nil {
			m.members = append(m.members, connected)
		}
	}
	for _, one := range m.members {
		// A member whose request has failed may still be defragmenting, so the next one must not start.
		if err := m.shrink(ctx, one); err != nil {
			failure = cmp.Or(failure, fmt.Errorf("defragmenting the member on Node %s: %w", one.node, err))
			break
		}
	}
	for _, one := range m.members {
		failure = cmp.Or(m.measure(ctx, one), failure)
		_ = one.Client.Close()
	}
	return failure
}

// shrink defragments a member if that is worthwhile and safe. A full database already rejects all writes, so its
// recovery does not wait for the other members.
func (m *maintainer) shrink(ctx context.Context, one *member) error {
	before, err := one.Status(ctx)
	switch {
	case err != nil:
	case maintenance.AlarmOf(before) == etcddb.AlarmNoSpace:
		_, err = one.ReclaimSpace(ctx, before.Header)
	case m.defragment && maintenance.UsageOf(before).Fragmented():
		if err = m.requireAllHealthy(ctx); err == nil {
			err = one.Defragment(ctx)
		}
	default:
		return nil
	}
	if err != nil {
		return err
	}
	after, err := one.Status(ctx)
	if err == nil && after.DbSize < before.DbSize {
		m.result.Defragmented = append(m.result.Defragmented, one.node)
	}
	return err
}

// requireAllHealthy also waits until the previously defragmented member has caught up.
func (m *maintainer) requireAllHealthy(ctx context.Context) error {
	for _, one := range m.members {
		count, err := one.peers(ctx)
		if err != nil {
			return err
		}
		if count != len(m.members) {
			return fmt.Errorf("postponed because only %d of %d members respond", len(m.members), count)
		}
	}
	return nil
}

func (m *maintainer) measure(ctx context.Context, one *member) error {
	status, err := one.Status(ctx)
	if err != nil {
		return fmt.Errorf("reading the status of the member on Node %s: %w", one.node, err)
	}
	if status.DbSize > m.result.Usage.File {
		m.result.Usage = maintenance.UsageOf(status)
	}
	m.result.Alarm = cmp.Or(m.result.Alarm, maintenance.AlarmOf(status))
	return nil
}
