package subscription

import (
	"context"
	"math"
	"strings"
)

// A table is rebuilt by a second subscription with the same definition, its own checkpoints and a shadow table. Once it
// has caught up, one transaction replaces the live rows and checkpoints with its own, and the second subscription is
// deleted. The leaders of its lanes drive this process, so it survives the loss of a node or of the caller.

// Rebuilder is a TxSink whose table can be rebuilt while it is in use.
type Rebuilder interface {
	TxSink
	// Rebuildable returns an error if the table cannot be rebuilt. The notes describe any steps left to the operator.
	Rebuildable(ctx context.Context) (notes []string, err error)
	// Shadow redirects writes to a shadow table with the given name, created like the live table. It must be called
	// before any other method.
	Shadow(name string)
	// Replace copies the shadow table's rows to the live table and its checkpoints to the live subscription, in one
	// transaction, provided that the rebuild has caught up. It also returns true if this was done earlier.
	Replace(ctx context.Context, r Replacement) (done bool, err error)
	// Abandon drops the shadow table and prevents workers from recreating it.
	Abandon(ctx context.Context, subscription string) error
}

// Peeker is a TxSink that can read the checkpoint of any subscription without preparing for delivery.
type Peeker interface {
	// Peek returns a lane's row, which is empty if it has never been written.
	Peek(ctx context.Context, lane Lane) (Row, error)
}

// Replacement identifies a rebuild and the live subscription whose table it replaces.
type Replacement struct {
	// Live and Rebuilt are subscription IDs, as in Lane.Subscription. Both have Lanes lanes per shard.
	Live, Rebuilt string
	Lanes         int
	// Unused reports whether a shard has none of the subscription's topics. A live checkpoint of such a shard remains
	// from a topic that was deleted or lost in a restore, and the rebuild has no lane that could reach it. It may be
	// nil.
	Unused func(shard uint32) bool
}

// Behind is like the function Behind, but ignores the live checkpoint of an unused shard.
func (r *Replacement) Behind(live, rebuilt []byte) (events uint64, err error) {
	var was Checkpoint
	if len(rebuilt) == 0 && r.Unused != nil && was.Apply(live) == nil && r.Unused(was.Position.Shard) {
		return 0, nil
	}
	return Behind(live, rebuilt)
}

// MaxSwitchLag is the rebuild's maximum lag, in events, at which the live subscription is blocked to let it catch up.
const MaxSwitchLag = 10_000

// Behind returns the lag of a rebuild's checkpoint relative to the live one, in events. If the rebuild has a hold that
// the live subscription lacks, waiting will not help, and the lag is math.MaxUint64. Refusals do not count, because
// both tables lack those changes. If the live checkpoint is unreadable or belongs to another history, its offset may
// never be reached, and the rebuild is behind until it has caught up with the log.
func Behind(live, rebuilt []byte) (events uint64, err error) {
	var was, now Checkpoint
	for _, c := range []struct {
		at   *Checkpoint
		kept []byte
	}{{&was, live}, {&now, rebuilt}} {
		if len(c.kept) == 0 {
			continue
		}
		if err := c.at.Apply(c.kept); err != nil {
			return 0, err
		}
	}
	for p, h := range now.Holds {
		if _, too := was.Holds[p]; !too && !h.Refused {
			return math.MaxUint64, nil
		}
	}
	if h := was.Position.History; now.Supersedes || h != 0 && now.Position.History != 0 && h != now.Position.History {
		if now.Synced {
			return 0, nil
		}
		return math.MaxUint64, nil
	}
	reached := max(was.Position.Offset, was.Reached)
	return reached - min(now.Position.Offset, reached), nil
}

// RebuildSuffix is appended to a subscription's name to name its rebuild. Users cannot apply such names.
const RebuildSuffix = "@rebuild"

// RebuildTarget reports whether name is that of a rebuild, and returns the name of the live subscription.
func RebuildTarget(name string) (live string, is bool) { return strings.CutSuffix(name, RebuildSuffix) }
