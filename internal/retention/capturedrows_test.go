package retention

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// TestCompactionKeepsUnchangedValues compacts random updates of rows with two large columns, also across terms. The
// remaining events must yield each row, and must be few.
func TestCompactionKeepsUnchangedValues(t *testing.T) {
	x, dice, rows := newFixture(t), rand.New(rand.NewPCG(1, 2)), map[string]map[string]int{}
	for round := range 4 {
		for i := range 400 {
			key, value := fmt.Sprint(dice.IntN(5)), round*1000+i
			after, unchanged := map[string]int{"n": value}, []string{}
			for _, column := range []string{"a", "b"} {
				if rows[key] == nil || dice.IntN(60) == 0 {
					after[column] = value
				} else {
					unchanged = append(unchanged, column)
				}
			}
			if rows[key] == nil {
				rows[key] = map[string]int{}
			}
			maps.Copy(rows[key], after)
			data, _ := json.Marshal(map[string]any{"after": after, "unchanged": unchanged, "padding": strings.Repeat("x", 200)})
			x.append(event.NewSystem("rows", key, event.Expect{}, &event.Event{ID: fmt.Sprint(value), Type: "RowUpdated", Data: data}, nil))
		}
		if round == 2 {
			x.jobs = newJobs(x.w) // a new term scans the segments again
		}
		x.w.Rules["rows"] = Policy{Newest: true, ForcedAt: x.clock.Now().Add(time.Second)}
		for range 4 {
			x.round(2 * time.Minute)
		}
		for key, want := range rows {
			if got, events := x.foldRow(key); !maps.Equal(got, want) || events > 3 {
				t.Fatalf("round %d: the %d events of row %s yield %v, want %v from at most 3", round, events, key, got, want)
			}
		}
	}
}

// In a shared topic, a table without a key is one stream, whose events are all needed until it is truncated.
func TestCompactionKeepsTableWithoutKey(t *testing.T) {
	x, want := newFixture(t), 0
	for round := range 5 {
		for i := range 20 {
			e := &event.Event{ID: fmt.Sprint(round, "-", i), Type: "RowInserted", Data: []byte(`{"key":{},"after":{"n":1}}`)}
			if want++; round == 3 && i == 10 {
				e.Type, e.Data, want = "TableTruncated", []byte(`{"table":"public.log"}`), 1
			} else if round == 1 && i == 19 {
				e.Type, e.Data = "gesta.refused", []byte(`{"table":"public.log","key":{},"reason":"too large"}`)
			}
			x.append(event.NewSystem("rows", "log", event.Expect{}, e, nil))
		}
		x.w.Rules["rows"] = Policy{Newest: true, ForcedAt: x.clock.Now().Add(time.Second)}
		for range 4 {
			x.round(2 * time.Minute)
		}
		if _, got := x.foldRow("log"); got != want {
			t.Fatalf("round %d: %d events remain, want %d", round, got, want)
		}
	}
}

// foldRow applies the retained events of a row.
func (x *fixture) foldRow(key string) (row map[string]int, events int) {
	r, err := x.s.Read(x.t.Context(), event.ReadSpec{Scope: event.ScopeStream, Topic: []byte("rows"), Key: []byte(key)})
	if err != nil {
		x.t.Fatal(err)
	}
	defer r.Close()
	var folded struct{ After map[string]int } // decoding adds to the map
	for {
		b, err := r.Next(x.t.Context())
		if errors.Is(err, io.EOF) {
			return folded.After, events
		}
		for i := 0; err == nil && i < len(b.Events); i++ {
			var v eventwire.View
			if events, err = events+1, eventwire.ViewRecorded(b.Events[i], &v); err == nil {
				_, _, data := eventwire.ViewPayload(v.Event)
				err = json.Unmarshal(data, &folded)
			}
		}
		if err != nil {
			x.t.Fatal(err)
		}
	}
}
