package cosjournal

import (
	"bytes"
	"context"
	"fmt"

	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

// Any returns an event or state that wraps a string, with the default type URL prefix.
func Any(text string) *anypb.Any {
	a, err := anypb.New(wrapperspb.String(text))
	if err != nil {
		panic(err) // encoding a string cannot fail
	}
	return a
}

// Text returns a string header.
func Text(key, value string) *cospb.Header {
	return &cospb.Header{Key: key, Value: &cospb.Header_StringValue{StringValue: value}}
}

// Bytes returns a binary header, whose name should end in -bin.
func Bytes(key string, value []byte) *cospb.Header {
	return &cospb.Header{Key: key, Value: &cospb.Header_BytesValue{BytesValue: value}}
}

// UnusualIDs lists unusual entity IDs.
var UnusualIDs = []string{"ä", "日本", "😀", "polygenelubricants", "a/b c", "line\nend", `quote"d`, "Ä-1"}

// Populate fills the journal like a long-running application. It writes the given number of events for each entity,
// interleaved, and adds unusual IDs, large states, headers, ordering gaps and compacted entities with snapshots.
//
// It also creates four read sides: "all" has handled every event, "half" has handled the first half, "some" has no
// offsets for half of its tags, and "paused" has tag 1 paused.
func (j *Journal) Populate(ctx context.Context, entities, events int) error {
	for n := 1; n <= events; n++ {
		var all []Entry
		for e := range entities {
			id := fmt.Sprintf("entity-%d", e)
			all = append(all, Entry{Entity: id, Event: Any(fmt.Sprintf("%s event %d", id, n)),
				State: Any(fmt.Sprintf("%s state %d", id, n))})
		}
		if err := j.WriteAll(ctx, all); err != nil {
			return err
		}
		if n != events/2 {
			continue
		}
		if err := j.Skip(ctx, 3); err != nil {
			return err
		}
		if err := j.catchUp(ctx, "half", j.Shards); err != nil {
			return err
		}
	}
	if err := j.writeEdgeCases(ctx); err != nil {
		return err
	}
	for e := 0; e < entities; e += 3 {
		id := fmt.Sprintf("entity-%d", e)
		if err := j.Snapshot(ctx, id); err != nil {
			return err
		}
		if err := j.Compact(ctx, id, events/3); err != nil {
			return err
		}
	}
	if err := j.catchUp(ctx, "all", j.Shards); err != nil {
		return err
	}
	if err := j.catchUp(ctx, "some", j.Shards/2); err != nil {
		return err
	}
	if err := j.catchUp(ctx, "paused", j.Shards); err != nil {
		return err
	}
	return j.Pause(ctx, "paused", 1, true)
}

// writeEdgeCases writes events with unusual IDs, type URLs, headers and sizes.
func (j *Journal) writeEdgeCases(ctx context.Context) error {
	large := Any(string(bytes.Repeat([]byte("x"), 700_000)))
	other := &anypb.Any{TypeUrl: "example.com/types/bank.Opened", Value: []byte{8, 1}}
	var all []Entry
	for _, id := range UnusualIDs {
		all = append(all, Entry{Entity: id, Event: Any("opened"), State: Any("open")},
			Entry{id, other, &anypb.Any{}, []*cospb.Header{Text("X-User", "ann"), Text("X-User", "bob"),
				Bytes("trace-bin", []byte{0, 255})}})
	}
	all = append(all, Entry{Entity: "large", Event: Any("grown"), State: large}, Entry{Entity: "large", Event: large,
		State: Any("small")})
	return j.WriteAll(ctx, all)
}

// catchUp marks all current events as handled by a read side, for tags 0 to tags-1.
func (j *Journal) catchUp(ctx context.Context, readSide string, tags int) error {
	for tag := range tags {
		var at int64
		err := j.db.QueryRow(ctx, fmt.Sprintf("SELECT coalesce(max(event_id), 0) FROM %s.event_tag WHERE tag = $1",
			j.schema), fmt.Sprint(tag)).Scan(&at)
		if err == nil && at > 0 {
			err = j.SetOffset(ctx, readSide, tag, at)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
