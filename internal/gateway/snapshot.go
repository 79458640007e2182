package gateway

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// loadSnapshot returns the snapshot that was committed with the event at revision, or nil if there is none. The shard
// may be on another node.
func (s *readService) loadSnapshot(ctx context.Context, topic, key []byte, revision uint64) (*event.State, error) {
	l, err := s.log.Load(ctx, event.LoadSpec{Topic: topic, Key: key, MaxRevision: revision, SnapshotOnly: true})
	return l.Snapshot, err
}

// WithState returns the encoded recorded event with its snapshot attached, if the event's commit included one.
func (s *readService) WithState(ctx context.Context, recorded []byte) ([]byte, error) {
	var v eventwire.View
	if err := eventwire.ViewRecorded(recorded, &v); err != nil {
		return nil, err
	}
	snapshot, err := s.loadSnapshot(ctx, v.Topic, v.Key, v.Revision)
	if err != nil || snapshot == nil {
		return recorded, err
	}
	state := eventwire.State{Type: snapshot.Type, Version: snapshot.Version, ContentType: snapshot.ContentType, Data: snapshot.Data}
	return eventwire.AppendState(slices.Clip(recorded), &state), nil
}
