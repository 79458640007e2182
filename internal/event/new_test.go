package event

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protowire"
	"pgregory.net/rapid"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// encodeSpec returns the equivalent encoded gesta.v1.AppendRequest. The generated code would reject strings that are not
// UTF-8.
func encodeSpec(spec *CommitSpec) (b []byte) {
	text := func(dst []byte, number protowire.Number, v string) []byte {
		if v == "" {
			return dst
		}
		return protowire.AppendString(protowire.AppendTag(dst, number, protowire.BytesType), v)
	}
	flag := func(dst []byte, number protowire.Number, v bool) []byte {
		return protowire.AppendVarint(protowire.AppendTag(dst, number, protowire.VarintType), protowire.EncodeBool(v))
	}
	for _, s := range spec.Streams {
		stream := text(text(nil, 1, s.Topic), 2, s.Key)
		rule := protowire.AppendVarint([]byte{1 << 3}, s.Expect.Revision)
		if s.Expect.Kind != Exact {
			rule = []byte{2 << 3, map[ExpectKind]byte{Any: 1, None: 2, Exists: 3, 4: 4}[s.Expect.Kind]}
		}
		stream = text(stream, 3, string(rule))
		for i := range s.Events {
			stream = protowire.AppendBytes(append(stream, 4<<3|2), eventwire.AppendEvent(nil, &s.Events[i]))
		}
		b = protowire.AppendBytes(append(b, 1<<3|2), stream)
	}
	return flag(flag(text(b, 2, spec.CommandID), 3, spec.NoCreate), 4, spec.AllowRecreate)
}

// drawMostlyValid usually draws from the valid values, and occasionally from all of them.
func drawMostlyValid[T any](t *rapid.T, name string, valid, all []T) T {
	if rapid.IntRange(0, 40).Draw(t, name+" may be wrong") == 0 {
		return rapid.SampledFrom(append(slices.Clip(valid), all...)).Draw(t, name)
	}
	return rapid.SampledFrom(valid).Draw(t, name)
}

func drawEvent(t *rapid.T) Event {
	long := strings.Repeat("x", 2000)
	e := Event{
		ID:            drawMostlyValid(t, "id", []string{"", "1", "2", "3", "4", "5", "é"}, []string{"\xff", long}),
		Type:          drawMostlyValid(t, "type", []string{"Placed", "Paid"}, []string{"", Tombstone, "\xff", long}),
		SchemaVersion: rapid.Uint32Range(0, 300).Draw(t, "version"),
		ContentType:   drawMostlyValid(t, "content type", []string{"", "application/json"}, []string{"json", "a/\n", long}),
		Data:          rapid.SliceOfN(rapid.Byte(), 0, 200).Draw(t, "data"),
		Source:        drawMostlyValid(t, "source", []string{"", "/shop"}, []string{"a b", "\xff", long}),
		Time: drawMostlyValid(t, "time", []time.Time{{}, time.Unix(0, 0), time.Unix(-5, 7), time.Unix(1710657328, 5)},
			[]time.Time{time.Unix(minUnixSeconds-1, 1), time.Unix(maxUnixSeconds+1, 0)}),
	}
	names := []string{"actor", "correlation_id", eventwire.Traceparent}
	for range rapid.IntRange(0, 3).Draw(t, "metadata") {
		if e.Metadata == nil {
			e.Metadata = map[string]string{}
		}
		value := drawMostlyValid(t, "value", []string{"", "me"}, []string{"\xff", strings.Repeat(long, 9)})
		e.Metadata[drawMostlyValid(t, "name", names, []string{"", "\xff"})] = value
	}
	for range rapid.IntRange(0, 2).Draw(t, "tags") {
		e.Tags = append(e.Tags, drawMostlyValid(t, "tag", []string{"a", "b", "c", "d", "e", "f"}, []string{"", "\xff", long}))
	}
	return e
}

func drawSpec(t *rapid.T) *CommitSpec {
	traceparents := []string{"", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01", "wrong"}
	spec := &CommitSpec{
		CommandID:     drawMostlyValid(t, "command", []string{"", "c-1"}, []string{"\xff", strings.Repeat("c", 300)}),
		NoCreate:      rapid.Bool().Draw(t, "no create"),
		AllowRecreate: rapid.Bool().Draw(t, "new life"),
		Traceparent:   rapid.SampledFrom(traceparents).Draw(t, "traceparent"),
	}
	for range drawMostlyValid(t, "streams", []int{1, 1, 2, 3}, []int{0, 9}) {
		s := AppendSpec{
			Topic: drawMostlyValid(t, "topic", []string{"orders", "stock"}, []string{"", "A", strings.Repeat("t", 129)}),
			Key:   drawMostlyValid(t, "key", []string{"a", "b", "c", "d", "e", ""}, []string{"\xff", strings.Repeat("k", 1025)}),
			Expect: drawMostlyValid(t, "expect", []Expect{{}, {Kind: None}, {Kind: Exists}, {Kind: Exact}, {Kind: Exact, Revision: 3}},
				[]Expect{{Kind: None, Revision: 5}, {Kind: 4}}),
		}
		for range drawMostlyValid(t, "events", []int{1, 1, 2, 3}, []int{0, 20}) {
			s.Events = append(s.Events, drawEvent(t))
		}
		spec.Streams = append(spec.Streams, s)
	}
	return spec
}

// TestNewMatchesDecode checks that New and DecodeAppendRequest return the same commit or the same error for equivalent
// input.
func TestNewMatchesDecode(t *testing.T) {
	lim := limits.Default()
	lim.CommitStreams, lim.CommitEvents, lim.CommitBytes, lim.MetadataEntries = 8, 16, 4000, 2
	refused, made := map[errs.Code]int{}, 0
	rapid.Check(t, func(t *rapid.T) {
		spec := drawSpec(t)
		got, gotErr := New(spec, &lim, counter())
		want, wantErr := DecodeTraced(encodeSpec(spec), &lim, counter(), spec.Traceparent)
		if (gotErr == nil) != (wantErr == nil) || gotErr != nil && !sameError(gotErr, wantErr) {
			t.Fatalf("New: %v\non the wire: %v", gotErr, wantErr)
		}
		if gotErr != nil {
			refused[errs.CodeOf(gotErr)]++
			return
		}
		made++
		if d := cmp.Diff(want, got); d != "" || got.Digest() != want.Digest() {
			t.Fatal(d)
		}
	})
	// Under -short, rapid runs too few cases to be sure of every outcome.
	if !testing.Short() && (made < 10 || refused[errs.Invalid] == 0 || refused[errs.TooLarge] == 0) {
		t.Errorf("%d accepted, rejected %v: the generated cases do not cover every outcome", made, refused)
	}
}

// TestExtraMetadata checks that ExtraMetadata is equivalent to metadata in the events themselves.
func TestExtraMetadata(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		spec := drawSpec(t)
		want, refused := New(spec, testLimits(), counter())
		for i := range spec.Streams {
			s := &spec.Streams[i]
			s.ExtraMetadata = make([][]Pair, len(s.Events))
			for j := range s.Events {
				for name, value := range s.Events[j].Metadata {
					if name != "actor" {
						s.ExtraMetadata[j] = append(s.ExtraMetadata[j], Pair{Name: name, Value: value})
					}
				}
				s.Events[j].Metadata = maps.Clone(s.Events[j].Metadata)
				maps.DeleteFunc(s.Events[j].Metadata, func(name, _ string) bool { return name != "actor" })
			}
		}
		got, err := New(spec, testLimits(), counter())
		if (err == nil) != (refused == nil) || err != nil && !sameError(err, refused) {
			t.Fatalf("refused with %v, want %v", err, refused)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatal(diff)
		}
	})
}

func sameError(a, b error) bool {
	x, y := errs.As(a), errs.As(b)
	return x.Code == y.Code && x.Message == y.Message && cmp.Equal(x.Details, y.Details)
}

// TestNewCopiesInput checks that the caller can reuse the memory of its events.
func TestNewCopiesInput(t *testing.T) {
	data := []byte("first")
	spec := &CommitSpec{Streams: []AppendSpec{{Topic: "t", Events: []Event{{ID: "1", Type: "T", Data: data}}}}}
	c, err := New(spec, testLimits(), nil)
	if err != nil {
		t.Fatal(err)
	}
	copy(data, "other")
	if got := string(c.Streams[0].Events[0].Bytes); !strings.HasSuffix(got, "first") {
		t.Errorf("%q", got)
	}
}

// TestNewValidatesReplyAndSnapshot checks that a commit's reply and snapshot are validated and counted in its size.
func TestNewValidatesReplyAndSnapshot(t *testing.T) {
	lim := testLimits()
	digest := RequestDigest("Do", &Payload{})
	spec := func(change func(*CommitSpec)) *CommitSpec {
		s := &CommitSpec{
			Streams: []AppendSpec{{
				Topic: "t", Key: "k", Expect: Expect{Kind: Exact, Revision: 4}, Events: []Event{{ID: "1", Type: "T"}},
			}},
			CommandID: "c", Request: &digest, ExpectedID: "0",
			Reply: &Payload{Data: make([]byte, 10)}, State: &State{Payload: Payload{Data: make([]byte, 100)}},
		}
		change(s)
		return s
	}
	c, err := New(spec(func(*CommitSpec) {}), lim, nil)
	if err != nil {
		t.Fatal(err)
	}
	size := len(c.Streams[0].Events[0].Bytes) + 110
	if c.Digest() != digest || string(c.Streams[0].ExpectedID) != "0" || c.Bytes != size || c.Reply == nil || c.Streams[0].State == nil {
		t.Errorf("%+v", c)
	}
	for name, r := range map[string]struct {
		change       func(*CommitSpec)
		code         errs.Code
		field, limit string
	}{
		"a large reply": {func(s *CommitSpec) {
			s.Reply.Data = make([]byte, lim.ReplyBytes+1)
		}, errs.TooLarge, "reply", "reply_bytes"},
		"a large state": {func(s *CommitSpec) {
			s.State.Data = make([]byte, lim.StateBytes+1)
		}, errs.TooLarge, "state", "state_bytes"},
		"a reply without a command ID":       {func(s *CommitSpec) { s.CommandID = "" }, errs.Invalid, "reply", ""},
		"rests_on without an exact revision": {func(s *CommitSpec) { s.Streams[0].Expect = Expect{} }, errs.Invalid, "rests_on", ""},
	} {
		_, err := New(spec(r.change), lim, nil)
		mustReject(t, name, err, r.code, r.field, r.limit)
	}
}

func hotSpec(events int) *CommitSpec {
	s := AppendSpec{Topic: "orders", Key: "order-000123456"}
	for range events {
		id := fmt.Sprintf("0190f5c2-7d3e-7c40-8000-%012d", len(s.Events))
		s.Events = append(s.Events, Event{ID: id, Type: "OrderPlaced", Data: make([]byte, 256)})
	}
	return &CommitSpec{Streams: []AppendSpec{s}}
}

func TestNewAllocations(t *testing.T) {
	lim, id := testLimits(), counter()
	for events, maximum := range map[int]float64{1: 2, 1000: 3} {
		spec := hotSpec(events)
		if got := testing.AllocsPerRun(200, func() { _, _ = New(spec, lim, id) }); got > maximum {
			t.Errorf("%d events: %v allocations, want %v", events, got, maximum)
		}
	}
}

func BenchmarkNew(b *testing.B) {
	lim, spec := testLimits(), hotSpec(1)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := New(spec, lim, nil); err != nil {
			b.Fatal(err)
		}
	}
}
