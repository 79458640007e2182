package router

import (
	"context"
	"encoding/json"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// Definitions returns the retained definitions of the captured tables in a shard, in log order. It may read a replica
// that lags.
func (r *Router) Definitions(ctx context.Context, shard uint32) (all []*tabledef.Table, err error) {
	s, err := r.Shard(shard)
	if err != nil {
		return nil, err
	}
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Tables), Stale: true}
	for recorded, err := range logscan.Events(ctx, s.Read, spec) {
		if err != nil {
			return nil, err
		}
		e, err := recorded.Decode()
		if err != nil {
			return nil, err
		}
		t := &tabledef.Table{}
		if e.Type == tabledef.EventType && json.Unmarshal(e.Data, t) == nil {
			_ = json.Unmarshal([]byte(e.Metadata[tabledef.MetadataPrevious]), &t.Previous) // a first version has none
			all = append(all, t)
		}
	}
	return all, nil
}
