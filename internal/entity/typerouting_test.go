package entity

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// The wide schema adds a value and an optional field to the narrow one.
const (
	narrowSchema = `{"type":"object","additionalProperties":false,"properties":{"status":{"enum":["open"]}}}`
	wideSchema   = `{"type":"object","additionalProperties":false,"properties":{"status":{"enum":["open","lost"]},"note":{}}}`

	oldValue = `{"status":"open"}`
	newValue = `{"status":"lost"}`
	newField = `{"note":"n"}`
)

// kindWithSchema declares one type for the state, the command C and the event E.
func kindWithSchema(schema string) *gestav1.EntityKind {
	return &gestav1.EntityKind{
		Name: "k", State: &gestav1.StateType{Name: "S", Version: 1, Schema: schema},
		Commands: []*gestav1.CommandType{{Name: "C", Schema: schema}},
		Events:   []*gestav1.EventType{{Name: "E", Schemas: map[uint32]string{0: schema}}},
	}
}

// store writes one event for every entity and, unless state is empty, a snapshot.
func (s *harness) store(data, state string) {
	stored := eventwire.AppendEvent(nil, &eventwire.Event{ID: "e", Type: "E", Data: []byte(data)})
	s.events = [][]byte{eventwire.AppendRecorded(nil, stored, 1, 1, []byte("k"), nil, 0)}
	if state != "" {
		s.snapshot = &event.State{Version: 1, Payload: event.Payload{Type: "S", Data: []byte(state)}}
	}
}

func TestCommandVersionOutweighsIgnoredField(t *testing.T) {
	s := newHarness(t, kindWithSchema(narrowSchema))
	next := kindWithSchema(wideSchema)
	next.State.Version = 2
	s.attach(next)
	s.store(newField, "")
	c := s.newCall("x", oldValue, false)
	c.StateVersion = new(uint32(1))
	s.execute(c)
	s.assertSentTo(s.att)
}

func TestRoutingByType(t *testing.T) {
	transact := func(s *harness, commands ...*Call) {
		tx := &Transaction{ID: "t", Commands: commands}
		s.core.Transact(tx, tx.Digest())
	}
	requests := map[string]func(s *harness, c *Call){
		"command":          func(s *harness, c *Call) { s.core.Execute(c) },
		"transaction":      func(s *harness, c *Call) { transact(s, c) },
		"long transaction": func(s *harness, c *Call) { transact(s, s.newCall(c.Key, oldValue, false), c) },
		"read":             func(s *harness, c *Call) { s.core.Execute(c) },
		"past read":        func(s *harness, c *Call) { s.core.Fold(c, 1) },
	}
	for _, c := range []struct {
		command, event, state string
		needsWide             bool
	}{
		{oldValue, oldValue, oldValue, false},
		{`{"status":7}`, `{"status":7}`, "", false},
		{newValue, oldValue, "", true},
		{newValue, `{"removed":1}`, "", true},
		{oldValue, newValue, "", true},
		{oldValue, newField, "", true},
		{oldValue, oldValue, newValue, true},
		{oldValue, oldValue, newField, true},
	} {
		for name, request := range requests {
			isRead := strings.HasSuffix(name, "read")
			if isRead && c.command == newValue {
				continue
			}
			const keys = 16
			wideTasks := 0
			for key := range keys {
				s := newHarness(t, kindWithSchema(narrowSchema))
				wide := s.attach(kindWithSchema(wideSchema))
				s.store(c.event, c.state)
				call := s.newCall(fmt.Sprint(key), c.command, false)
				if isRead {
					call.Command = ""
				}
				request(s, call)
				s.settle()
				if len(s.tasks) != 1 {
					t.Fatalf("%s with %v: %d tasks, want 1 (%v)", name, c, len(s.tasks), call.Err)
				}
				if s.handlerByTask[s.tasks[0].ID] == wide {
					wideTasks++
				}
			}
			if wideTasks == 0 || (wideTasks == keys) != c.needsWide {
				t.Errorf("%s with %v: the wide build got %d of %d", name, c, wideTasks, keys)
			}
		}
	}
}

// A session can lack a field because its build was alone, or because only that build had the command.
func TestLossySessionMoves(t *testing.T) {
	for key := range strings.SplitSeq("abcdefgh", "") {
		narrow := kindWithSchema(narrowSchema)
		narrow.Commands = append(narrow.Commands, &gestav1.CommandType{Name: "Old"})
		s := newHarness(t, narrow)
		s.store(oldValue, newField)
		s.assertServedBy(key, "C", s.att)
		wide := s.attach(kindWithSchema(wideSchema))
		s.assertServedBy(key, "C", wide)
		s.assertServedBy(key, "Old", s.att)
		s.assertServedBy(key, "C", wide)
	}
}

// Views must not receive the states of a session that lacks a field.
func TestLossySessionSuppliesNoStates(t *testing.T) {
	for state, want := range map[string]bool{oldValue: true, newField: false} {
		narrow := kindWithSchema(narrowSchema)
		narrow.Commands[0].Name = "Old"
		s := newHarness(t, narrow)
		s.attach(kindWithSchema(wideSchema))
		s.att.bindings[0].readers.active = true
		s.store(oldValue, state)
		s.command("x", "Old")
		if got := s.tasks[0].StateAt == 2; got != want {
			t.Errorf("%s: the next state is requested: %t, want %t", state, got, want)
		}
	}
}

func TestIgnoredEventFieldKeepsStateVersion(t *testing.T) {
	for data, keepsVersion := range map[string]bool{newField: true, newValue: false} {
		s := newHarness(t, kindWithSchema(narrowSchema))
		kind := kindWithSchema(wideSchema)
		kind.State.Version = 2
		want := s.attach(kind)
		if keepsVersion {
			want = s.att
		}
		s.store(data, "")
		c := s.newCall("x", oldValue, false)
		c.ReturnState, c.StateVersion = true, new(uint32(1))
		s.execute(c)
		s.assertSentTo(want)
	}
}

// A node without types would send a declined call to the same owner again, so none is declined while there is one.
func TestRoutingByTypeAcrossNodes(t *testing.T) {
	for _, hasTypes := range []bool{true, false} {
		s := newHarness(t, kindWithSchema(narrowSchema))
		wide := transmitReport(t, newHarness(t, kindWithSchema(wideSchema)).core, s.core)
		s.core.SetPeers([]Peer{{Node: 2, Report: wide}, {Node: 3, Report: &Report{HasTypes: hasTypes}}})
		if local, _ := s.core.Owner(s.newCall("x", newValue, false)); local == hasTypes {
			t.Errorf("all nodes have types: %t, but a new value stays local: %t", hasTypes, local)
		}
		s.store(newValue, "")
		c := s.execute(s.newCall("x", oldValue, false))
		if !hasTypes {
			s.assertSentTo(s.att)
			continue
		}
		s.failed(c, errs.Unavailable, "reason", ReasonMoved)
		learned := c.Unreadable.Learn(errs.As(c.Err).Details)
		if _, node := s.core.Owner(c); !learned || node != 2 || c.Unreadable.versions != nil {
			t.Errorf("after %s, the call goes to node %d, want 2", c.Unreadable.Encode(), node)
		}
	}
}

func TestOversizedTypesAreNotReported(t *testing.T) {
	kind := kindWithSchema(wideSchema)
	for i := range 60 {
		schema := fmt.Sprintf(`{"const":"%060000d"}`, i)
		kind.Commands = append(kind.Commands, &gestav1.CommandType{Name: fmt.Sprint(i), Schema: schema})
	}
	s := newHarness(t, kind)
	encoded, err := json.Marshal(s.core.Report(s.now))
	if f := s.core.directory.fleet("k"); err != nil || len(encoded) > limits.MiB || !f.confinesTypes {
		t.Errorf("the report has %d bytes (%v), and routing is confined: %t", len(encoded), err, f.confinesTypes)
	}
}

// A build's departure is recorded without its types.
func TestRestartWithOtherTypes(t *testing.T) {
	for _, schemas := range [][2]string{{"", narrowSchema}, {narrowSchema, ""}} {
		s := newHarness(t, kindWithSchema(schemas[0]))
		s.attach(kindWithEventVersions(0, 1))
		s.core.Detach(s.att, "left")
		restarted := newHarness(t, kindWithSchema(schemas[1])).att.bindings[0].profile
		if !s.core.directory.isRestart(restarted, []eventVersion{{"E", 1}}, s.now) {
			t.Errorf("%q: the restart is refused", schemas)
		}
	}
}

// readTypedKind returns the configuration of a kind whose event also lists its fields.
func readTypedKind(t testing.TB, schema string, started bool, eventFields ...string) *KindConfig {
	t.Helper()
	kind := kindWithSchema(schema)
	kind.Events[0].Fields = map[uint32]*gestav1.CommandFields{0: {Paths: eventFields}}
	hello, err := ReadHello(&gestav1.Hello{Service: "s", Protocol: 1, Started: started, Kinds: []*gestav1.EntityKind{kind}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return &hello.Kinds[0]
}

func TestLimitsOfTypedBuilds(t *testing.T) {
	want := []string{`build 1 cannot read the field note in state version 1, the value "lost" of status in E version 0, ` +
		`the value "lost" of status in state version 1, which build 2 may write`}
	for _, started := range []bool{false, true} {
		narrow := newProfile(readTypedKind(t, narrowSchema, started, "status"))
		wide := newProfile(readTypedKind(t, wideSchema, started, "status", "note"))
		f := &fleet{}
		f.add(process{Build: "1", Profile: narrow.ID}, narrow)
		f.add(process{Build: "2", Profile: wide.ID}, wide)
		if got := f.rollbackLimits(); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := f.eventFieldConflicts(); (got == nil) != started {
			t.Errorf("started: %t, but the conflicts are %q", started, got)
		}
		dropped, _ := narrow.dropped(&Call{Request: Request{Command: "C", Payload: event.Payload{Data: []byte(newField)}}})
		if slices.Contains(dropped.Paths, "note") != started {
			t.Errorf("started: %t, but the dropped fields are %q", started, dropped.Paths)
		}
	}
}
