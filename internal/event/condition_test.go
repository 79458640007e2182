package event

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

func commitWithConditions(conditions ...*gestav1.AppendCondition) (*Commit, error) {
	lim := limits.Default()
	streams := []*gestav1.StreamAppend{{Topic: "a", Events: []*gestav1.Event{{Id: "1", Type: "T"}}}}
	return FromProto(&gestav1.AppendRequest{Streams: streams, Conditions: conditions}, &lim, nil)
}

func conditionWithItems(items ...*gestav1.QueryItem) *gestav1.AppendCondition {
	return &gestav1.AppendCondition{Topic: "a", FailIfEventsMatch: &gestav1.EventQuery{Items: items}}
}

// A condition survives decoding, Commit.With and encoding, counts toward the commit's size, and is not in its digest.
func TestConditionRoundTrip(t *testing.T) {
	want := conditionWithItems(&gestav1.QueryItem{Types: []string{"A", "B"}, Tags: []string{"x", "y"}}, &gestav1.QueryItem{})
	want.After, want.CheckedTo = position.Position{Shard: 1, History: 2, Offset: 3}.String(), position.Position{Shard: 1, Offset: 4}.String()
	c, err := commitWithConditions(want)
	plain, _ := commitWithConditions()
	if err != nil || c.Digest() != plain.Digest() {
		t.Fatalf("the digest depends on the condition, or: %v", err)
	}
	w, got := wire.Write(nil), new(gestav1.AppendRequest)
	new(Commit).With(c).Conditions[0].Write(&w)
	if err := proto.Unmarshal(w.Bytes(), got); err != nil || !proto.Equal(got.GetConditions()[0], want) || len(w.Bytes()) > c.Bytes-plain.Bytes {
		t.Errorf("got %v in %d bytes, of which %d are counted: %v", got, len(w.Bytes()), c.Bytes-plain.Bytes, err)
	}

	at := position.Position{Shard: 1, Offset: 9}
	busy := ConditionError(0, errs.Busy, "is incomplete")
	if next := c.Resumed(busy.With(CheckedToDetail, at.String())); !reflect.DeepEqual(next.Conditions[0].CheckedTo, &at) || c.Conditions[0].CheckedTo.Offset != 4 || c.Resumed(busy) != nil {
		t.Errorf("resumed %+v from %+v", next.Conditions, c.Conditions)
	}
}

func TestInvalidConditions(t *testing.T) {
	const items = "conditions[0].fail_if_events_match.items"
	withUnknown := func(m proto.Message) { m.ProtoReflect().SetUnknown([]byte{15 << 3, 1}) }
	newerItem, newerQuery, newer := &gestav1.QueryItem{}, conditionWithItems(), conditionWithItems()
	withUnknown(newerItem)
	withUnknown(newerQuery.GetFailIfEventsMatch())
	withUnknown(newer)
	for _, c := range []struct {
		condition *gestav1.AppendCondition
		code      errs.Code
		field     string
	}{
		{&gestav1.AppendCondition{}, errs.Invalid, "conditions[0].topic"},
		{&gestav1.AppendCondition{Topic: "a", CheckedTo: "1"}, errs.Invalid, "conditions[0].checked_to"},
		{conditionWithItems(slices.Repeat([]*gestav1.QueryItem{{}}, 100)...), errs.TooLarge, items},
		{conditionWithItems(&gestav1.QueryItem{Types: slices.Repeat([]string{"T"}, 257), Tags: []string{"x"}}), errs.TooLarge, items + "[0].types"},
		{conditionWithItems(&gestav1.QueryItem{Tags: slices.Repeat([]string{"x"}, 33)}), errs.TooLarge, items + "[0].tags"},
		{conditionWithItems(&gestav1.QueryItem{}, &gestav1.QueryItem{Tags: []string{strings.Repeat("x", 257)}}), errs.TooLarge, items + "[1].tags[0]"},
		{conditionWithItems(&gestav1.QueryItem{Types: []string{"T", ""}}), errs.Invalid, items + "[0].types[1]"},
		{conditionWithItems(newerItem), errs.Unsupported, "conditions[0].fail_if_events_match"},
		{newerQuery, errs.Unsupported, "conditions[0].fail_if_events_match"},
		{newer, errs.Unsupported, "conditions[0]"},
	} {
		if _, err := commitWithConditions(c.condition); errs.CodeOf(err) != c.code || errs.As(err).Details["field"] != c.field {
			t.Errorf("got %v, want %s in %s", err, c.code, c.field)
		}
	}
}
