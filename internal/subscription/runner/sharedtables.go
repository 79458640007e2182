package runner

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/rowscope"
)

// errShared returns the error for the rebuild of a subscription whose table another one writes to.
func errShared(name string, to *resource.To, otherName string, other *resource.To) error {
	if to.Redis != nil {
		return errs.New(errs.Invalid, "subscription %s has the prefix %q, which overlaps the prefix %q of subscription %s, whose keys could be lost: "+
			"change one of the prefixes", name, to.Redis.Prefix, other.Redis.Prefix, otherName)
	}
	return errs.New(errs.Invalid, "subscription %s shares its table with subscription %s, whose rows would be lost: restart both instead", name, otherName)
}

// checkUnshared returns an error if another subscription writes to the same table through a different URL.
func (m *Subscriptions) checkUnshared(ctx context.Context, name string, to *resource.To) error {
	declared, _, _ := m.opts.Resources(resource.KindSubscription)
	for _, other := range m.subscriptions(declared) {
		_, rebuild := subscription.RebuildTarget(other.name)
		if rebuild || other.name == name || other.spec.To.Kind() != to.Kind() {
			continue
		}
		spec := *other.spec
		if spec.To = atServerOf(to, *spec.To); to.SQLite != nil || !rowscope.SameTable(to, spec.To) {
			continue
		}
		if shared, err := m.writesThrough(ctx, other.id, other.lanes(), other.spec, &spec); err != nil {
			return errs.New(errs.Unavailable, "cannot check whether subscription %s writes to the same destination: %w", other.name, err)
		} else if shared {
			return errShared(name, to, other.name, spec.To)
		}
	}
	return nil
}

// atServerOf returns a copy of a sink that connects like another one of the same type.
func atServerOf(server *resource.To, to resource.To) *resource.To {
	switch {
	case to.Redis != nil:
		to.Redis = new(*to.Redis)
		to.Redis.URL, to.Redis.TLS = server.Redis.URL, server.Redis.TLS
	case to.Postgres != nil:
		to.Postgres = new(*to.Postgres)
		to.Postgres.URL = server.Postgres.URL
	case to.MySQL != nil:
		to.MySQL = new(*to.MySQL)
		to.MySQL.URL = server.MySQL.URL
	}
	return &to
}

// writesThrough reports whether the checkpoints of a subscription are found with the connection of another definition.
// Checkpoints that it left there before it moved to another server do not count.
func (m *Subscriptions) writesThrough(ctx context.Context, id string, lanes int, own, other *resource.Subscription) (bool, error) {
	shards, _ := m.topics()
	commits := func(s *resource.Subscription) (sum uint64, err error) {
		opened, err := m.open(&definition{spec: s})
		if err != nil {
			return 0, err
		}
		defer opened.Close()
		sink, can := opened.TxSink.(subscription.Peeker)
		for shard := range shards {
			for number := 0; can && number < lanes; number++ {
				row, err := sink.Peek(ctx, subscription.Lane{Subscription: id, Shard: shard, Number: number})
				if err != nil {
					return 0, err
				}
				sum += row.Counter
			}
		}
		return sum, nil
	}
	before, err := commits(other)
	if err != nil || before == 0 {
		return false, err
	}
	current, unknown := commits(own)
	after, err := commits(other)
	return unknown != nil || before <= current && current <= after, err
}
