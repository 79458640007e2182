package feed

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/peer"
)

// Replicas records which replicas of a shard could serve this node's reads at one time.
type Replicas struct {
	feed   *Feed
	shard  uint32
	local  Replica
	others []peer.Sender // only if local is nil
}

// Replicas returns the replicas that can serve a read now.
func (f *Feed) Replicas(shard uint32) Replicas {
	r := Replicas{feed: f, shard: shard, local: f.Local(shard)}
	if r.local == nil {
		r.others = f.Others(shard)
	}
	return r
}

// NewestRemoval returns the newest removal record that may have affected a read since r was recorded. The node that served
// a remote read is unknown, so that takes a linearizable request or, without a quorum, a response from every candidate.
func (r Replicas) NewestRemoval(ctx context.Context) (uint64, error) {
	now := r.feed.Replicas(r.shard)
	if r.local != nil && r.local == now.local {
		_, removal, err := r.local.End(ctx, true)
		return removal, err
	}
	confirmed, err := r.feed.End(ctx, r.shard, false)
	readsRemotely := len(r.others) > 0 && len(now.others) > 0
	if err == nil || !readsRemotely {
		return confirmed.Removal, err
	}
	var newest uint64
	for _, send := range slices.Concat(r.others, now.others) {
		applied, err := methodEnd.Send(ctx, send.WithTimeout(peerTimeout), request{Shard: r.shard, Stale: true})
		if err != nil {
			return 0, err
		}
		newest = max(newest, applied.Removal)
	}
	return newest, nil
}
