package client

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/handling"
)

type (
	ledgerLine interface{ isLine() }
	// namedLine writes its own name, and namedLines reads the name of each element.
	namedLine  struct{}
	namedLines []ledgerLine
	lineCode   int
)

func (creditLine) isLine() {}
func (debitLine) isLine()  {}
func (namedLine) isLine()  {}
func (lineCode) isLine()   {}

func (namedLine) MarshalJSON() ([]byte, error) { return []byte(`"named"`), nil }
func (*namedLines) UnmarshalJSON([]byte) error { return nil }

// runStrictTask runs a task on a new strict handler, and returns its result and the log.
func runStrictTask(t *testing.T, kind Kind, started bool, task *handling.Task) (*handling.Result, string) {
	w, err := newWorker([]Kind{kind}, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	s := &scratch{buffer: newResultBuffer(true), logger: slog.New(slog.NewTextHandler(&log, nil))}
	s.strict, s.started = true, started
	task.Kind, task.Key, task.Base = "counter", "k", handling.Cold
	return w.doSingle(s, task), log.String()
}

func TestStartRefusesAVariantWithoutItsType(t *testing.T) {
	for _, c := range []struct {
		value   any
		refused string
	}{
		{[]ledgerLine{creditLine{"a"}, debitLine{"a"}}, ".0"},
		{[]any{1, &debitLine{"a"}}, ".1"},
		{map[string]ledgerLine{"a": lineCode(1)}, ".a"},
		{map[string]any{"lines": []any{debitLine{"a"}}}, ".lines.0"},
		{&boxed[any]{debitLine{"a"}}, ".X"},
		{map[string]any{"line": debitLine{"a"}, "n": 1}, ""},
		{[]any{nil, 1, "a", []int{1}, time.Unix(0, 0), lineCode(1), (*debitLine)(nil)}, ""},
		{[]ledgerLine{namedLine{}, nil}, ""},
		{namedLines{debitLine{"a"}}, ""},
	} {
		for _, started := range []bool{true, false} {
			refused := started && c.refused != ""
			client := &Client{opts: Options{Strict: true}}
			if started {
				client.build = &startedBuild{}
			}
			_, err := client.PayloadOf(c.value)
			if (err != nil) != refused || refused && refusedField(err) != "data"+c.refused {
				t.Errorf("%#v, started %t: PayloadOf returned %v", c.value, started, err)
			}

			for _, d := range []Decision[any]{{Reply: c.value}, {Actions: []Action{Send("other", "k", "Add", c.value)}}} {
				kind := echoKind(0)
				kind.Decide = func(int, any, *About) (Decision[any], error) { return d, nil }
				result, _ := runStrictTask(t, kind, started, &handling.Task{Commands: []*handling.Command{{Name: "Add"}}})
				if got := result.Decisions[0]; (got.Verdict != handling.Accepted) != refused {
					t.Errorf("%+v, started %t: got %+v", d, started, got)
				}
			}
		}
	}
}

func TestLargeIntegerInAReplyIsExact(t *testing.T) {
	want := map[string]any{"ids": []any{int64(1<<53 + 1), uint64(1<<64 - 1)}}
	reply, err := PayloadOf(want)
	var got any
	if err != nil || reply.Into(&got) != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %#v, %v", got, err)
	}
}

// A loaded state would have a float64 in place of the int, so that its count would start again.
func TestStartStoresNoSnapshotThatChangesAType(t *testing.T) {
	for _, started := range []bool{true, false} {
		kind := keeper(func(s boxed[any], _ secretAdded) boxed[any] {
			n, _ := s.X.(int)
			return boxed[any]{n + 1}
		})
		kind.SnapshotEvery = 1
		task := &handling.Task{Session: 1, StateAt: 1}
		task.Commands = []*handling.Command{{Name: "Add"}, {Name: "Add", ReturnState: true}}
		result, log := runStrictTask(t, kind, started, task)

		first, returned := result.Decisions[0], result.Decisions[1].State
		if first.Verdict != handling.Accepted || (first.State == nil) != started {
			t.Errorf("started %t: got %+v", started, first)
		}
		var state boxed[int]
		if err := json.Unmarshal(returned.Data, &state); err != nil || state.X != 2 {
			t.Errorf("started %t: got the state %s, %v", started, returned.Data, err)
		}
		if strings.HasSuffix(returned.Type, incompleteState) != started || !strings.Contains(log, "state.X") {
			t.Errorf("started %t: got the type %s and the log %s", started, returned.Type, log)
		}
	}
}
