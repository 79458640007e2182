package node

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/subscription"
)

// followSubscriptions runs those whose files are here, until the node closes.
func (n *Node) followSubscriptions(ctx context.Context) {
	n.subscriptions.Follow(ctx, func() map[uint32]subscription.Log {
		all := map[uint32]subscription.Log{}
		for _, number := range n.engine.router.Shards() {
			if s, err := n.engine.router.Shard(number); err == nil {
				all[number] = followed{s, n.engine.book.Data}
			}
		}
		return all
	})
}

// hasFilesOf reports whether a node is this one. Without a name it is the only one, and stays the same when others join.
func (n *Node) hasFilesOf(node string) bool {
	if node != "" {
		return node == n.ID()
	}
	self := n.engine.host.Identity().Replica
	return !slices.ContainsFunc(n.engine.host.Meta().Members(), func(m meta.Member) bool { return m.Replica < self })
}

// followed is a shard that may be led elsewhere: only its leader writes there what is the server's own.
type followed struct {
	*router.Shard
	json func(*eventwire.View) []byte // for the condition
}

func (followed) Append(context.Context, *event.Commit) (event.Outcome, error) {
	return event.Outcome{}, errs.New(errs.Unsupported, "internal appends are supported only on the shard's leader")
}

// Read holds the condition against the events here: a subscription's counts its failures, and cannot be sent to another node.
func (f followed) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	where := spec.Where
	spec.Where = nil
	r, err := f.Shard.Read(ctx, spec)
	if err != nil || where == nil {
		return r, err
	}
	return &narrowed{r, where, f.json}, nil
}

// narrowed is a read of which a condition keeps some events.
type narrowed struct {
	event.Reader
	where event.Predicate
	json  func(*eventwire.View) []byte
}

// Next gives the next batch, which may have no events.
func (r *narrowed) Next(ctx context.Context) (event.Batch, error) {
	b, err := r.Reader.Next(ctx)
	if err != nil {
		return b, err
	}
	kept := b.Events[:0]
	for _, recorded := range b.Events {
		var v eventwire.View
		if err := eventwire.ViewRecorded(recorded, &v); err != nil {
			return b, err
		}
		v.JSON = r.json
		keep, err := r.where.Match(recorded, &v)
		if err != nil {
			return b, err
		}
		if keep {
			kept = append(kept, recorded)
		}
	}
	b.Events = kept
	return b, nil
}
