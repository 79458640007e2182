package cdcoracle

import (
	"context"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/client"
)

// logFold is the copy that a consumer builds by applying each stream's events in order.
type logFold struct {
	position string
	// events counts all events, and reads those of snapshots. names holds their topics.
	events, reads int
	names         map[string]bool
	// topics maps the stem of a table's name to its streams. Only a table without a key has several rows in a stream.
	topics map[string]map[string][]row
	// observe is called with each row in the log.
	observe func(row)
}

// topicPrefix precedes the table's name in a topic's name.
const topicPrefix = "db."

var plainPrefix = regexp.MustCompile(`^[a-z0-9_]*`)

// stem returns the start of a table's name, which its topic has too. It is unique in a generated script.
func stem(name string) string { return plainPrefix.FindString(name) }

// advance applies the events that have been written since the previous call.
func (f *logFold) advance(ctx context.Context, c *client.Client) error {
	var o client.ReadOptions
	if f.position != "" {
		o.From = "pos:" + f.position
	}
	reader := c.Read(ctx, client.ShardScope(1), o) // a new cluster has one shard
	defer reader.Close()
	for e, err := range reader.All() {
		if err != nil {
			return err
		}
		if err := f.apply(e); err != nil {
			return fmt.Errorf("event %d: %w", e.Offset, err)
		}
		f.position = reader.Position()
		f.events++
	}
	return nil
}

func (f *logFold) apply(e *client.Recorded) error {
	var change struct {
		Key, Before, After row
		Unchanged          []string
		Reason             string
	}
	if err := decodeJSON(e.Data, &change); err != nil {
		return err
	}
	f.observe(change.After)
	if f.names[e.Topic] = true; e.Type == "RowRead" {
		f.reads++
	}
	table := stem(strings.TrimPrefix(e.Topic, topicPrefix))
	if f.topics[table] == nil {
		f.topics[table] = map[string][]row{}
	}
	rows := f.topics[table][e.Key]
	// take removes the row that the event is about from the stream, and returns it.
	take := func() (old row) {
		i := slices.IndexFunc(rows, func(r row) bool { return len(change.Key) > 0 || hasValues(r, change.Before) })
		if i >= 0 { // otherwise the table's definition has changed, and a snapshot follows
			old = rows[i]
			rows = slices.Delete(rows, i, i+1)
		}
		return old
	}
	switch e.Type {
	case "RowRead", "RowInserted", "RowUpdated":
		if e.Type == "RowUpdated" || len(change.Key) > 0 {
			old := take()
			for _, column := range change.Unchanged {
				change.After[column] = old[column]
			}
		}
		rows = append(rows, change.After)
	case "RowDeleted":
		take()
	case "TableTruncated": // the rows of a table with a key are in other streams, and get RowDeleted events
		rows = nil
	case "gesta.refused": // the row is unknown until its next change, and the difference shows why
		rows = []row{{e.Type: change.Reason}}
	default:
		return fmt.Errorf("unknown type %s in topic %s", e.Type, e.Topic)
	}
	f.topics[table][e.Key] = rows
	return nil
}

// hasValues reports whether r has all the given values. It may have further columns, which have been dropped since.
func hasValues(r, values row) bool {
	for name, value := range values {
		if !reflect.DeepEqual(r[name], value) {
			return false
		}
	}
	return true
}

// rows returns the current rows of a table, in any order.
func (f *logFold) rows(table string) (all []row) {
	for _, rows := range f.topics[stem(table)] {
		all = append(all, rows...)
	}
	return all
}
