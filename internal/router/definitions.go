package router

import (
	"context"
	"encoding/json"
	"errors"
	"io"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// Definitions returns the retained definitions of the captured tables in a shard, in log order. It may read a replica
// that lags.
func (r *Router) Definitions(ctx context.Context, shard uint32) (all []*tabledef.Table, err error) {
	s, err := r.Shard(shard)
	if err != nil {
		return nil, err
	}
	reader, err := s.Read(ctx, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Tables), Stale: true})
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	for {
		batch, err := reader.Next(ctx)
		if errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		for _, b := range batch.Events {
			e, t := eventwire.Recorded{}, &tabledef.Table{}
			if err := eventwire.DecodeRecorded(b, &e); err != nil {
				return nil, err
			}
			if e.Type == tabledef.EventType && json.Unmarshal(e.Data, t) == nil {
				_ = json.Unmarshal([]byte(e.Metadata[tabledef.MetadataPrevious]), &t.Previous) // a first version has none
				all = append(all, t)
			}
		}
	}
}
