package backup

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

const (
	// clockMargin is subtracted from a watermark. It is twice the clock offset that a leader may have, so no later
	// leader records an entry at or before the watermark.
	clockMargin = 2 * time.Second
	// maxShipTime is the time after which a shipper reports what it has uploaded so far, and maxChunks limits the
	// chunks in a report.
	maxShipTime = 2 * time.Second
	maxChunks   = 64
	// maxErasures limits the erasure events that one report covers.
	maxErasures = 512
)

// Log is the log of a shard's leader. Except for Settle, shard.BackupLog documents the methods.
type Log interface {
	// Settle waits until everything that the leader has proposed is applied, and returns the applied index.
	Settle(ctx context.Context) (applied uint64, err error)
	Entries(lo, hi, maxBytes uint64) ([]seglog.Entry, error)
	Term(entry uint64) (uint64, error)
	Segments() ([]seglog.Segment, error)
	Files() seglog.Options
	Erasures(after uint64, limit int) (found []event.Erasure, next uint64, err error)
	OwnerRequests(after uint64, limit int) (found []event.OwnerRequest, next uint64, err error)
}

// Request asks a shipper to continue a chain. It is part of the peer protocol.
type Request struct {
	// After identifies the chain and its last uploaded entry. The index is 0 for a new chain.
	After repository.End `json:"after"`
	// ErasuresAfter is the offset up to which erasures have been reported.
	ErasuresAfter uint64 `json:"erasures_after,omitempty"`
	// OwnersAfter is the offset up to which owners' requests have been reported. It is nil if they are not wanted.
	OwnersAfter *uint64 `json:"owners_after,omitempty"`
	// Segments lists the first indexes of the sealed segments to upload in the background.
	Segments []uint64 `json:"segments,omitempty"`
	// Repair lists entries whose chunks are damaged.
	Repair []repository.Span `json:"repair,omitempty"`
	// Listed and Listing are the length and the hash of the coordinator's list of sealed segments.
	Listed  int    `json:"listed,omitempty"`
	Listing uint64 `json:"listing,omitempty"`
	// Covered is the last offset that a restore to the latest time would include.
	Covered uint64 `json:"covered,omitempty"`
}

// Report is the result of a Request. It is part of the peer protocol.
type Report struct {
	// Diverged, if set, explains why the log does not continue the chain. No other field is set.
	Diverged string `json:"diverged,omitempty"`
	// End is the new end of the chain, or nil if it is unchanged. Behind is set if the log has more to upload.
	End      *repository.End      `json:"end,omitempty"`
	Behind   bool                 `json:"behind,omitempty"`
	Chunks   []repository.Chunk   `json:"chunks,omitempty"`
	Segments []repository.Segment `json:"segments,omitempty"`
	// Erasures covers the log through End or, if End is nil, through the offset ErasuresThrough.
	Erasures        []event.Erasure `json:"erasures,omitempty"`
	ErasuresThrough uint64          `json:"erasures_through,omitempty"`
	// Owners is nil unless the request has OwnersAfter.
	Owners *OwnerReport `json:"owners,omitempty"`
	// The log's sealed segments are the first Unchanged ones of the coordinator's list, followed by Sealed.
	Unchanged int             `json:"unchanged,omitempty"`
	Sealed    []SealedSegment `json:"sealed,omitempty"`
	// Error describes a failed upload. The other fields are still valid.
	Error string `json:"error,omitempty"`
}

// SealedSegment describes a sealed segment of the leader's log.
type SealedSegment struct {
	First      uint64          `json:"first"`
	Last       uint64          `json:"last"`
	Generation uint64          `json:"generation,omitempty"`
	Bytes      int64           `json:"bytes"`
	Digest     repository.Hash `json:"digest"`
}

func (s *SealedSegment) segment() seglog.Segment {
	return seglog.Segment{First: s.First, Last: s.Last, Generation: s.Generation, Bytes: s.Bytes, Digest: s.Digest, Full: true, Sealed: true}
}

// hashListing identifies a list of sealed segments.
func hashListing(all []SealedSegment) uint64 {
	h := fnv.New64a()
	var b [16]byte
	for i := range all {
		binary.LittleEndian.PutUint64(b[:], all[i].First)
		binary.LittleEndian.PutUint64(b[8:], all[i].Generation)
		_, _ = h.Write(b[:])
	}
	return h.Sum64()
}

// Slots limits the number of concurrent uploads, and with it their memory. Nil means no limit.
type Slots chan struct{}

// run calls do once a slot is free.
func (s Slots) run(ctx context.Context, do func() error) error {
	if s == nil {
		return do()
	}
	select {
	case s <- struct{}{}:
		defer func() { <-s }()
		return do()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Shipper uploads one chain from the log of its shard's leader. It is valid for one term. Its methods may run
// concurrently, but UploadSegment must have a single caller.
type Shipper struct {
	Repository *repository.Repository
	Timeline   string
	Chain      repository.ChainID
	Log        Log
	Now        func() time.Time
	// ChunkBytes is the size at which a chunk ends.
	ChunkBytes uint64
	// ChunkSlots, SegmentSlots and Limiter are shared with the node's other shippers. They may be nil.
	ChunkSlots, SegmentSlots Slots
	Limiter                  repository.RateLimiter

	mu       sync.Mutex
	queue    []uint64             // the segments to upload, by first index
	current  uint64               // the segment being uploaded, or 0
	uploaded []repository.Segment // not reported yet
	failure  error                // of the last segment upload, until it is reported
}

// Ship uploads the entries after q.After, and reports them together with the segments that UploadSegment has finished.
// It returns an error only if it has nothing to report.
func (s *Shipper) Ship(ctx context.Context, q Request) (Report, error) {
	began := s.Now()
	applied, err := s.Log.Settle(ctx)
	if err != nil {
		return Report{}, err
	}
	var r Report
	if r.Diverged, err = s.checkContinues(q.After, applied); err != nil || r.Diverged != "" {
		return r, err
	}
	sealed, err := s.sealed()
	if err != nil {
		return Report{}, err
	}
	if q.Listed <= len(sealed) && hashListing(sealed[:q.Listed]) == q.Listing {
		r.Unchanged = q.Listed
	}
	r.Sealed = sealed[r.Unchanged:]
	// Erasures come from the index, which also has those in skipped entries. The end must not pass an unreported one.
	if r.Erasures, r.ErasuresThrough, err = s.Log.Erasures(q.ErasuresAfter, maxErasures); err != nil {
		return Report{}, err
	}
	r.Behind = r.ErasuresThrough != 0
	if err := s.reportOwners(q, &r); err != nil {
		return Report{}, err
	}
	if !r.Behind {
		err = s.shipEntries(ctx, q.After, applied, began, &r)
	}
	if err == nil && !r.Behind {
		err = s.repair(ctx, q.Repair, &r)
	}
	if failure := s.exchangeSegments(q.Segments, &r); err == nil {
		err = failure
	}
	if err != nil {
		r.Error = err.Error()
	}
	return r, nil
}

// checkContinues returns the reason why the log does not contain the entry end, or "" if it does or if that can no
// longer be determined.
func (s *Shipper) checkContinues(end repository.End, applied uint64) (reason string, err error) {
	if end.Index == 0 {
		return "", nil
	}
	if end.Index > applied {
		return fmt.Sprintf("the backup has shard %d up to entry %d, but its log ends at entry %d", s.Chain.Shard, end.Index, applied), nil
	}
	local, err := s.describe(end.Index)
	if errs.CodeOf(err) == errs.Trimmed { // a compacted segment still has the terms
		local = end
		local.Term, err = s.Log.Term(end.Index)
	}
	switch {
	case errs.CodeOf(err) == errs.Trimmed:
		return "", nil
	case err != nil:
		return "", err
	case local.Term != end.Term || local.Checksum != end.Checksum || local.Recorded != 0 && end.Recorded != 0 && local.Recorded != end.Recorded:
		return fmt.Sprintf("entry %d of shard %d differs from the one in the backup", end.Index, s.Chain.Shard), nil
	}
	return "", nil
}

// describe returns the end of the log up to an entry, without a watermark. The entry of a new leader has no offset or
// time, so those come from an earlier entry. They are 0 if there is none, or if it is compacted.
func (s *Shipper) describe(index uint64) (repository.End, error) {
	last, err := s.Log.Entries(index, index+1, 0)
	if err != nil {
		return repository.End{}, err
	}
	end := repository.End{Chain: s.Chain}.Advance(last)
	for i := index - 1; i > 0 && end.Recorded == 0; i-- {
		earlier, err := s.Log.Entries(i, i+1, 0)
		if errs.CodeOf(err) == errs.Trimmed {
			break
		} else if err != nil {
			return repository.End{}, err
		}
		before := repository.End{}.Advance(earlier)
		end.Offset, end.Recorded = before.Offset, before.Recorded
	}
	return end, nil
}

// sealed lists the log's sealed segments.
func (s *Shipper) sealed() (sealed []SealedSegment, err error) {
	all, err := s.Log.Segments()
	for i := range all {
		if seg := &all[i]; seg.Sealed {
			sealed = append(sealed, SealedSegment{First: seg.First, Last: seg.Last, Generation: seg.Generation, Bytes: seg.Bytes, Digest: seg.Digest})
		}
	}
	return sealed, err
}

// shipEntries uploads the entries after end up to applied, and sets the report's chunks and end. Everything that was
// recorded before began is at or before applied.
func (s *Shipper) shipEntries(ctx context.Context, end repository.End, applied uint64, began time.Time, r *Report) (err error) {
	for err == nil && end.Index < applied && len(r.Chunks) < maxChunks && (len(r.Chunks) == 0 || s.Now().Sub(began) < maxShipTime) {
		var chunk repository.Chunk
		var next repository.End
		if end.Index > 0 {
			chunk, next, err = s.putChunk(ctx, end, applied)
		}
		if end.Index == 0 || errs.CodeOf(err) == errs.Trimmed {
			chunk, next, err = s.putUnsealed(ctx, end, applied)
		}
		if errors.Is(err, errNothingUnsealed) {
			err = nil
			break
		}
		if err == nil {
			r.Chunks, end = append(r.Chunks, chunk), next
		}
	}
	through := began.Add(-clockMargin).Round(0).UTC()
	// The next entry can have the same recorded time as the last uploaded one.
	if r.Behind = end.Index < applied; r.Behind && end.Recorded <= through.UnixNano() {
		through = time.Unix(0, end.Recorded-1).UTC()
	}
	// A watermark goes back only if it came from a clock that has since been corrected.
	if through.After(end.Through) || end.Through.After(began) {
		end.Through = through
	}
	if end.Index > 0 {
		r.End = &end
	}
	return err
}

// putChunk uploads one chunk of the entries after end, up to the entry last.
func (s *Shipper) putChunk(ctx context.Context, end repository.End, last uint64) (chunk repository.Chunk, next repository.End, err error) {
	err = s.ChunkSlots.run(ctx, func() error {
		entries, err := s.Log.Entries(end.Index+1, last+1, s.ChunkBytes)
		if err != nil {
			return err
		}
		next = end.Advance(entries)
		chunk, err = s.Repository.PutChunk(ctx, s.Timeline, s.Chain, entries)
		return err
	})
	return chunk, next, err
}

// errNothingUnsealed means that a chain cannot skip yet, because no applied entry follows the sealed segments.
var errNothingUnsealed = errors.New("all applied entries are sealed")

// putUnsealed is like putChunk, but skips the sealed segments, which are uploaded as files.
func (s *Shipper) putUnsealed(ctx context.Context, end repository.End, last uint64) (repository.Chunk, repository.End, error) {
	all, err := s.Log.Segments()
	if err != nil {
		return repository.Chunk{}, end, err
	}
	i := slices.IndexFunc(all, func(seg seglog.Segment) bool { return !seg.Sealed })
	if i < 0 || all[i].First > last {
		return repository.Chunk{}, end, errNothingUnsealed
	}
	first, err := s.describe(all[i].First)
	if err != nil {
		return repository.Chunk{}, end, err
	}
	end.Index, end.Offset, end.Recorded = first.Index-1, max(end.Offset, first.Offset), max(end.Recorded, first.Recorded)
	return s.putChunk(ctx, end, last)
}

// repair uploads entries again, as far as the log still has them unchanged.
func (s *Shipper) repair(ctx context.Context, spans []repository.Span, r *Report) error {
	deadline := s.Now().Add(maxShipTime)
	for _, span := range spans {
		if len(r.Chunks) >= maxChunks || s.Now().After(deadline) {
			break
		}
		for end := (repository.End{Index: span.First - 1}); end.Index < span.Last && len(r.Chunks) < maxChunks; {
			chunk, next, err := s.putChunk(ctx, end, span.Last)
			if errs.CodeOf(err) == errs.Trimmed { // a later segment may still have its entries
				next, err = s.skipSegment(end, span.Last)
			} else if err == nil {
				r.Chunks = append(r.Chunks, chunk)
			}
			if err != nil {
				return err
			}
			end = next
		}
	}
	return nil
}

// skipSegment returns the end of the segment that has, or had, the entry after end. Without a later one, it returns last.
func (s *Shipper) skipSegment(end repository.End, last uint64) (repository.End, error) {
	all, err := s.Log.Segments()
	if i := slices.IndexFunc(all, func(seg seglog.Segment) bool { return seg.First > end.Index+1 }); i >= 0 {
		last = all[i].First - 1
	}
	return repository.End{Index: last}, err
}

// exchangeSegments moves the uploaded segments to the report, and replaces the queue with the other wanted ones. It
// returns the error of a failed upload.
func (s *Shipper) exchangeSegments(wanted []uint64, r *Report) (failure error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue = slices.DeleteFunc(slices.Clone(wanted), func(first uint64) bool {
		return first == s.current || slices.ContainsFunc(s.uploaded, func(u repository.Segment) bool { return u.First == first })
	})
	r.Segments, failure = s.uploaded, s.failure
	s.uploaded, s.failure = nil, nil
	return failure
}

// UploadSegment uploads the next segment that the coordinator has requested. It returns false if there is none. The
// next Report has the result.
func (s *Shipper) UploadSegment(ctx context.Context) bool {
	s.mu.Lock()
	if len(s.queue) == 0 {
		s.mu.Unlock()
		return false
	}
	first := s.queue[0]
	s.queue, s.current = s.queue[1:], first
	s.mu.Unlock()

	var segment repository.Segment
	err := s.SegmentSlots.run(ctx, func() (err error) {
		defer errs.Recover(&err)
		segment, err = s.Repository.PutSegment(ctx, s.Timeline, s.Chain, s.Log.Files(), first, s.Limiter)
		return err
	})
	deleted := false
	if err != nil {
		_, missing := s.Log.Term(first)
		deleted = errs.CodeOf(missing) == errs.Trimmed
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current = 0; err == nil {
		s.uploaded = append(s.uploaded, segment)
	} else if !deleted {
		s.failure = fmt.Errorf("cannot upload segment %s: %w", seglog.Name(first), err)
	}
	return true
}
