package source

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// oneDefinition is a log that holds a single table definition.
type oneDefinition struct{ tabledef.Table }

func (l *oneDefinition) Head(_ context.Context, _, key []byte) (head event.Head, _ position.Position, _ error) {
	if string(key) == l.StreamKey() {
		head.Revision = 1
	}
	return head, position.Position{}, nil
}

func (l *oneDefinition) Load(_ context.Context, spec event.LoadSpec) (event.LoadResult, error) {
	data, err := json.Marshal(&l.Table)
	e := eventwire.AppendEvent(nil, &eventwire.Event{Type: tabledef.EventType, Data: data})
	return event.LoadResult{Events: [][]byte{eventwire.AppendRecorded(nil, e, 1, 1, spec.Topic, spec.Key, 0)}}, err
}

func TestCapturedTableTopicCannotBeDeleted(t *testing.T) {
	postgres := func(topic string, excluded ...string) *resource.Source {
		return &resource.Source{Topic: topic, Postgres: &resource.PostgresSource{Tables: []string{"*"}, ExcludeTables: excluded}}
	}
	for name, c := range map[string]struct {
		source           *resource.Source
		topic            string
		dropped, refused bool
	}{
		"captured":       {source: postgres("{table}"), topic: "orders", refused: true},
		"mysql":          {source: &resource.Source{Topic: "{table}", MySQL: &resource.MySQLSource{Tables: []string{"ORD*"}}}, topic: "orders", refused: true},
		"dropped":        {source: postgres("{table}"), topic: "orders", dropped: true},
		"excluded":       {source: postgres("{table}", "orders"), topic: "orders"},
		"former topic":   {source: postgres("shop.{table}"), topic: "orders"},
		"other topic":    {source: postgres("{table}"), topic: "invoices"},
		"deleted source": {topic: "orders"},
	} {
		log := &oneDefinition{tabledef.Table{Source: "shop", Schema: "public", DefaultSchema: true, Name: "orders", Topic: "orders", Dropped: c.dropped}}
		err := checkTopicDeletion(t.Context(), log, c.topic, func(string) *resource.Source { return c.source })
		if c.refused && errs.CodeOf(err) != errs.Conflict || !c.refused && err != nil {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
