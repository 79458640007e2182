package cdcoracle

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/client"
)

// logFold is the target that a consumer builds by applying each stream's events in order.
type logFold struct{ client *client.Client }

func (logFold) String() string { return "the fold of the log" }

func (f logFold) rows(ctx context.Context, table string, _ bool) ([]row, error) {
	reader := f.client.Read(ctx, client.TopicScope(table), client.ReadOptions{})
	defer reader.Close()
	streams := map[string]row{}
	for e, err := range reader.All() {
		if client.CodeOf(err) == client.CodeNotFound { // a topic is created by its first event
			break
		}
		if err != nil {
			return nil, err
		}
		var change struct {
			After     row
			Unchanged []string
			Reason    string
		}
		if err := decodeJSON(e.Data, &change); err != nil {
			return nil, fmt.Errorf("event %d is not valid JSON: %w", e.Offset, err)
		}
		switch e.Type {
		case "RowRead", "RowInserted", "RowUpdated":
			for _, column := range change.Unchanged {
				change.After[column] = streams[e.Key][column]
			}
			streams[e.Key] = change.After
		case "RowDeleted":
			delete(streams, e.Key)
		case "gesta.refused": // the row is unknown until its next change, and the difference shows why
			streams[e.Key] = row{e.Type: change.Reason}
		}
	}
	return slices.Collect(maps.Values(streams)), nil
}
