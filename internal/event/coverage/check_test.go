package coverage

import (
	"encoding/json"
	"math/rand/v2"
	"testing"
	"time"
)

// add adds the next record of a stream to indexes, and returns its size.
func add(t *testing.T, key string, r *Record, indexes ...*Index) int {
	t.Helper()
	r.Sequence++
	data, _ := json.Marshal(payload{*r})
	for _, x := range indexes {
		if err := x.Add(key, data); err != nil {
			t.Fatal(err)
		}
	}
	return len(data)
}

// Records stay small. An index that has read them all is exact, and one that has missed some never misses a span.
func TestIndexMatchesModel(t *testing.T) {
	const end = 1200
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var exact, trimmed Index
		var record Record
		var uncovered [end + 20]bool
		for i := int64(10); i < end; i += 10 {
			record = record.Next()
			for range 1 + random.IntN(2) {
				s := Span{Reason: Imported, From: i - random.Int64N(9), Until: i + 1 + random.Int64N(6)}
				record.Add(s)
				for at := s.From; at < s.Until; at++ {
					uncovered[at] = true
				}
			}
			readers := []*Index{&exact, &exact} // the second is a copy
			if random.IntN(9) > 0 || i == end-10 {
				readers = append(readers, &trimmed)
			}
			if size := add(t, ImportKey("t"), &record, readers...); size > 600 {
				t.Fatalf("seed %d: a record has %d bytes after %d spans, want at most 600", seed, size, record.LastSpan)
			}
		}
		for at := int64(0); at < end; at += 1 + random.Int64N(7) {
			p := Point{Time: time.Unix(0, at)}
			u := exact.CheckImports("t", p)
			if (u != nil) != uncovered[at] || uncovered[at] && trimmed.CheckImports("t", p) == nil {
				t.Fatalf("seed %d: time %d has the result %+v, want uncovered in both indexes: %t", seed, at, u, uncovered[at])
			}
			before, after := at, at
			for uncovered[before] {
				before--
			}
			for uncovered[after] {
				after++
			}
			if u != nil && (u.Before.UnixNano() != before || u.After.UnixNano() != after) {
				t.Fatalf("seed %d: time %d has the result %+v, want the nearest times %d and %d", seed, at, u, before, after)
			}
		}
	}
}

func TestCheckCapture(t *testing.T) {
	const second = int64(time.Second)
	var x Index
	add(t, CaptureKey("t", "new"), &Record{Since: 300 * second, Spans: []Span{
		{Reason: Unrecorded, Until: 300 * second}, {Reason: Snapshot, From: 300 * second, Until: 310 * second, UntilOffset: 70},
	}}, &x)
	add(t, CaptureKey("t", "deleted"), &Record{Since: 90 * second, Spans: []Span{{Reason: Initial, Until: 100 * second}}}, &x)
	add(t, SourceKey("deleted"), &Record{Resolved: 200_000}, &x)
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	for name, c := range map[string]struct {
		p      Point
		writer string
		want   Reason
		after  int64
	}{
		"before 1970":               {Point{Time: at(-1 << 35)}, "a", Initial, 100},
		"under the deleted source":  {Point{Time: at(214)}, "a", "", 0},
		"between the sources":       {Point{Time: at(215)}, "a", Behind, 310},
		"at the last row":           {Point{Time: at(309), Offset: 70}, "a", "", 0},
		"before the last row":       {Point{Time: at(310), Offset: 69}, "a", Snapshot, 310},
		"present":                   {Point{at(414), 70, true}, "a", "", 0},
		"present of a lagging view": {Point{at(414), 69, true}, "a", Snapshot, 310},
		"present of a dead source":  {Point{at(415), 70, true}, "a", Behind, 0},
		"present after a step back": {Point{at(350), 70, true}, "a", Behind, 0},
		"before a rollback":         {Point{Time: at(399)}, "old", "", 0},
		"after a rollback":          {Point{Time: at(400)}, "old", Unrecorded, 0},
		"after 2262":                {Point{Time: at(1 << 35)}, "a", Behind, 0},
	} {
		var got Uncovered
		if u := x.CheckCapture("t", map[string]Heartbeat{"new": {c.writer, "a", 400_000}}, c.p); u != nil {
			got = *u
		}
		if got.Reason != c.want || max(got.After.Unix(), 0) != c.after {
			t.Errorf("%s: got %+v, want the reason %q until %d", name, got, c.want, c.after)
		}
	}
}
