package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/shard"
)

const (
	// scrubRate limits the scrubber's reads, in bytes per second across all local shards. A terabyte takes about a day.
	scrubRate = 12 << 20
	// scrubInterval is the pause between two scans of a shard's segments.
	scrubInterval = 6 * time.Hour
	// digestsTimeout limits the RPC that lists another replica's segments.
	digestsTimeout = 10 * time.Second
)

const (
	// catchUpRateBusy limits this node's segment fetches, in bytes per second across all shards, while clients are
	// appending anywhere in the cluster. It leaves most of the CPU and of a typical disk to appends and heartbeats. On
	// a slower disk, at most two chunks are queued ahead of them; see vfs.StartWriteback.
	catchUpRateBusy = 128 << 20
	// catchUpRateIdle is the limit while the cluster is idle. It leaves heartbeats enough CPU and bandwidth on a fast
	// network.
	catchUpRateIdle = 1 << 30
	// idleAppendRate is the number of appends per second up to which the cluster counts as idle. It covers the server's
	// own writes and an occasional client.
	idleAppendRate = 50
)

// catchUpRate returns the rate limit for segment fetches, based on the load that the nodes last reported.
func catchUpRate(nodes []Node) int64 {
	appends := 0.0
	for _, n := range nodes {
		appends += n.Health.Load.Appends
	}
	if appends > idleAppendRate {
		return catchUpRateBusy
	}
	return catchUpRateIdle
}

// repairer copies segments from other replicas, to replace corrupt ones or to let a lagging replica catch up. It owns
// the rate limits that all local shards share, and does not change after New.
type repairer struct {
	o      *Options
	life   *lifecycle
	roster *roster
	rpc    *peerRPC

	catchUpLimiter shard.RateLimiter // limits segment fetches; see catchUpRate
	scrubLimiter   shard.RateLimiter // limits the scrubbers' reads
}

// peerSource fetches segments from another replica.
type peerSource struct {
	t     Transport
	to    uint64
	group uint32
}

// Fetch streams a file, starting at the given byte offset.
func (s peerSource) Fetch(ctx context.Context, file string, from int64, onChunk func([]byte) error) error {
	return s.t.Fetch(ctx, s.to, s.group, file, from, onChunk)
}

// Source returns a source that fetches a shard's segments from the given replica.
func (r *repairer) Source(number uint32, replica uint64) shard.Source {
	return peerSource{r.o.Transport, replica, number}
}

// Digests lists a shard's sealed segments with their hashes, for every other replica that responds. It fails only if
// none does.
func (r *repairer) Digests(ctx context.Context, number uint32) (map[uint64][]shard.SealedSegment, error) {
	all, last := map[uint64][]shard.SealedSegment{}, error(nil)
	for _, id := range r.roster.OtherReplicas(number) {
		segments, err := methodDigests.Send(ctx, r.rpc.node(id).WithTimeout(digestsTimeout), shardRequest{number})
		if err != nil {
			last = err
			continue
		}
		all[id] = segments
	}
	if len(all) == 0 {
		return nil, last
	}
	return all, nil
}

// Offers returns a manifest of all sealed segments from every replica that responds.
func (r *repairer) Offers(ctx context.Context, number uint32) (map[uint64]shard.Manifest, error) {
	all, last := map[uint64]shard.Manifest{}, error(nil)
	for _, id := range r.roster.OtherReplicas(number) {
		b, err := methodOffer.Send(ctx, r.rpc.node(id).WithTimeout(digestsTimeout), shardRequest{number})
		if err == nil {
			all[id], err = shard.DecodeManifest(b)
		}
		if err != nil {
			delete(all, id)
			last = err
		}
	}
	if len(all) == 0 {
		return nil, last
	}
	return all, nil
}

// fetchSegments downloads the segments in a manifest into a shard's directory, preferring the manifest's sender.
func (r *repairer) fetchSegments(o *shard.Options, number uint32, m shard.Manifest) error {
	sources := []shard.Source{peerSource{r.o.Transport, m.Sender, number}}
	for _, id := range r.roster.OtherReplicas(number) {
		if id != m.Sender {
			sources = append(sources, peerSource{r.o.Transport, id, number})
		}
	}
	return shard.Fetch(r.life.ctx, shard.FetchOptions{
		FS: o.FS, Dir: o.Dir, Manifest: m, Sources: sources, Limiter: r.catchUpLimiter, Compression: o.Compression,
	})
}

// scrubOptions returns the options for scrubbing or repairing a shard. Peers is nil if the shard has no other replica.
func (r *repairer) scrubOptions(o *shard.Options) shard.ScrubOptions {
	s := shard.ScrubOptions{
		FS: o.FS, Dir: o.Dir, Number: o.Number, Limiter: r.scrubLimiter, CatchUpLimiter: r.catchUpLimiter, Interval: scrubInterval, Logger: o.Logger,
		Compression: o.Compression,
		Repaired: func(first uint64) {
			o.Logger.Info("repaired a corrupt segment from another replica", "segment", first)
			r.o.Listener.repaired(o.Number)
		},
		OnCorruption: func(err error) {
			o.Logger.Error("cannot repair a corrupt segment", "error", err)
			r.o.Listener.corrupted(o.Number)
		},
	}
	if len(r.roster.OtherReplicas(o.Number)) > 0 {
		s.Peers = r
	}
	return s
}

// isRepairable reports whether other replicas might be able to repair a replica that failed to open with this error.
func (r *repairer) isRepairable(number uint32, cause error) bool {
	return cause != nil && errs.CodeOf(cause) == errs.Corrupt && len(r.roster.OtherReplicas(number)) > 0
}

// withRemedy adds the remedy to the error of a corrupt replica that no other replica can repair, unless it names one.
func (r *repairer) withRemedy(number uint32, cause error) error {
	hasRemedy := errors.Is(cause, replica.ErrLostState)
	if errs.CodeOf(cause) != errs.Corrupt || r.isRepairable(number, cause) || hasRemedy {
		return cause
	}
	return fmt.Errorf("%w; no other replica exists, so save a copy of the data directory and restore the latest intact "+
		"backup; see docs/operations/corruption.md", cause)
}

// repair restores a corrupt shard from other replicas and tries to open it again.
func (r *repairer) repair(o shard.Options, cause error) (*shard.Shard, error) {
	if !r.isRepairable(o.Number, cause) {
		return nil, cause
	}
	n, err := shard.Repair(r.life.ctx, o.Config, r.scrubOptions(&o), cause)
	if err != nil {
		return nil, fmt.Errorf("%w; repair from other replicas failed: %w", cause, err)
	}
	if n == 0 {
		return nil, cause
	}
	o.Logger.Warn("restored missing or corrupt segments from other replicas", "segments", n)
	s, err := shard.Open(o)
	if err != nil {
		return r.repair(o, err) // each open detects one corrupt segment
	}
	return s, nil
}
