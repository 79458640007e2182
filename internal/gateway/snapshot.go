package gateway

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// loadSnapshot returns the snapshot that was committed with the event at revision, or nil if there is none. The shard
// may be on another node.
func (g *Gateway) loadSnapshot(ctx context.Context, topic, key []byte, revision uint64) (*event.State, error) {
	l, err := g.log.Load(ctx, event.LoadSpec{Topic: topic, Key: key, AtMost: revision, StateAlone: true})
	return l.Carried, err
}

// WithState returns the encoded recorded event with its snapshot attached, if the event's commit included one.
func (g *Gateway) WithState(ctx context.Context, recorded []byte) ([]byte, error) {
	var v eventwire.View
	if err := eventwire.ViewRecorded(recorded, &v); err != nil {
		return nil, err
	}
	s, err := g.loadSnapshot(ctx, v.Topic, v.Key, v.Revision)
	if err != nil || s == nil {
		return recorded, err
	}
	state := eventwire.State{Type: s.Type, Version: s.Version, ContentType: s.ContentType, Data: s.Data}
	return eventwire.AppendState(slices.Clip(recorded), &state), nil
}
