package committed

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
)

const typeRecords = "records.changed"

// records is a small replicated map. Its value is the key of the stream in documentsTopic that holds its changes.
type records[T any] string

// recordChange is the stored form of a change to records.
type recordChange[T any] struct {
	Number uint64 `json:"number"`
	Value  *T     `json:"value,omitempty"` // nil removes the record
	Clear  bool   `json:"clear,omitempty"` // removes all records
}

func (r records[T]) load(ctx context.Context, s *session) (map[uint64]T, error) {
	all := map[uint64]T{}
	var invalid error
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(documentsTopic), Key: []byte(r)}
	err := s.scan(ctx, spec, func(e *eventwire.Recorded, _ position.Position) bool {
		var change recordChange[T]
		switch invalid = json.Unmarshal(e.Data, &change); {
		case change.Clear:
			clear(all)
		case change.Value == nil:
			delete(all, change.Number)
		default:
			all[change.Number] = *change.Value
		}
		return invalid == nil
	})
	return all, cmp.Or(err, invalid)
}

func (r records[T]) put(ctx context.Context, s *session, number uint64, value T) error {
	return r.change(ctx, s, recordChange[T]{Number: number, Value: &value})
}

func (r records[T]) change(ctx context.Context, s *session, change recordChange[T]) error {
	data, _ := json.Marshal(change) // the types of records always encode
	return s.append(ctx, event.AppendSpec{Topic: documentsTopic, Key: string(r), Events: []event.Event{{Type: typeRecords, Data: data}}})
}
