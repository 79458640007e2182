package shard

import (
	"bytes"
	"cmp"

	"github.com/gesta-db/gesta/internal/event/claim"
	"github.com/gesta-db/gesta/internal/index"
)

// HasLiveClaims reports whether a sealed segment records the current unique values of an entity, which prevents its
// trimming. Once it is false, it stays false.
func (s *store) HasLiveClaims(segment uint64) (live bool, err error) {
	if err := s.acquire(); err != nil {
		return false, err
	}
	defer s.release()
	failed := s.ix.EachStream(segment, func(topic, key []byte, inSegment index.Head) bool {
		live, err = s.isLiveClaim(topic, key, inSegment.Offset)
		return !live && err == nil
	})
	return live, s.reportCorruption(cmp.Or(err, failed))
}

// isLiveClaim reports whether the event of a stream at an offset is an entity's newest claim, and has values.
func (s *store) isLiveClaim(topic, key []byte, offset uint64) (bool, error) {
	if !bytes.Equal(topic, uniqueTopic) || bytes.HasPrefix(key, []byte(claim.CheckpointPrefix)) {
		return false, nil
	}
	head, err := s.resolver.claimHead(key)
	return head.offset == offset && len(head.tags) > 0, err
}

// eraseTrimmedClaims deletes the tag tables if they may have the hashes of trimmed claims, which a later erasure would
// not find.
func (k *maintainer) eraseTrimmedClaims() error {
	newest := k.s.removed.load().forTopic(uniqueTopic).Offset
	if newest == 0 || !k.s.ix.HasDroppedTags(newest) {
		return nil
	}
	return k.exclusively(func() error { return k.s.ix.PrepareErasure(0) })
}
