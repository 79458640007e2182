package entity

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema"
)

// kindWithFields declares the command C with the given fields.
func kindWithFields(paths ...string) *gestav1.EntityKind {
	return &gestav1.EntityKind{Commands: []*gestav1.CommandType{{Name: "C", Fields: &gestav1.CommandFields{Paths: paths}}}}
}

// newCall returns a call of the command C with JSON data.
func (s *harness) newCall(key, data string, strict bool) *Call {
	request := Request{Kind: "k", Key: key, Command: "C", Payload: event.Payload{Data: []byte(data)}, Strict: strict}
	return &Call{Request: request, Received: s.now, Deadline: s.now.Add(time.Minute)}
}

func (s *harness) execute(c *Call) *Call {
	s.core.Execute(c)
	s.settle()
	return c
}

// assertSentTo asserts that the only task in flight is at the given handler.
func (s *harness) assertSentTo(a *Attachment) {
	s.Helper()
	if len(s.tasks) != 1 || s.handlerByTask[s.tasks[0].ID] != a {
		s.Fatalf("%d tasks are in flight, want one at %s", len(s.tasks), a.name)
	}
}

// The build that drops the least is chosen, and one without declared fields only if there is no other.
func TestRoutingByField(t *testing.T) {
	s := newHarness(t, kindWithCommands("C"))
	dropped := ""
	s.core.cfg.Listener.FieldDropped = func(_, _, field, _ string) { dropped += field }
	for _, c := range []struct {
		handler *Attachment
		dropped string
	}{{s.attach(kindWithFields("a", "b")), "c"}, {s.attach(kindWithFields("a")), "bc"}, {s.att, ""}} {
		for i := range 10 {
			dropped = ""
			s.execute(s.newCall(fmt.Sprint(i), `{"a":1,"b":1,"c":1}`, false))
			s.assertSentTo(c.handler)
			s.respond(true)
			if dropped != c.dropped {
				t.Fatalf("field %q was reported, want %q", dropped, c.dropped)
			}
		}
		s.core.Detach(c.handler, "left")
	}
}

// Strict commands wait for a build in their order, and do not delay the entity's other commands.
func TestStrictCommandDoesNotBlockEntity(t *testing.T) {
	s := newHarness(t, kindWithFields("a"))
	expired := s.execute(s.newCall("x", `{"b":0}`, true))
	s.wait(handlerWaitTimeout - time.Second)
	s.execute(s.newCall("x", `{"b":1}`, true))
	s.execute(s.newCall("x", `{"b":2}`, true))
	s.assertServedBy("x", "C", s.att)
	s.wait(time.Second)
	s.failed(expired, errs.Unavailable, "reason", ReasonNoFittingBuild)
	if !strings.Contains(expired.Err.Error(), `"b" would be dropped`) {
		t.Error(expired.Err)
	}
	s.assertSentTo(s.attach(kindWithFields("a", "b")))
	if sent := s.tasks[0].Commands; len(sent) != 2 || string(sent[0].Payload.Data) != `{"b":1}` {
		t.Fatalf("the new build received %+v", sent)
	}
}

// The kind option applies neither to commands without declared fields nor to the server's own reports of failed actions.
func TestStrictKind(t *testing.T) {
	kind := kindWithFields("code")
	kind.Strict = true
	kind.Commands = append(kind.Commands, &gestav1.CommandType{Name: "Opaque"})
	s := newHarness(t, kind)
	refused := s.execute(s.newCall("x", `{"b":1}`, false))
	opaque := s.newCall("x", `{"b":1}`, false)
	opaque.Command = "Opaque"
	report := s.newCall("x", `{"code":"","message":""}`, false)
	report.Payload.Type = handling.ActionFailureType
	for _, c := range []*Call{opaque, report} {
		s.execute(c)
		s.respond(true)
	}
	s.wait(handlerWaitTimeout)
	s.failed(refused, errs.Unavailable, "reason", ReasonNoFittingBuild)
}

// The retry of a stored command needs no build, even if only the shard's leader knows its ID.
func TestDuplicateNeedsNoFittingBuild(t *testing.T) {
	s := newHarness(t, kindWithFields("a"))
	c := s.newCall("x", `{"b":1}`, true)
	c.ID = "id"
	s.core.Execute(c)
	q := s.core.Take().Confirms[0]
	stored := event.Outcome{Streams: []event.StreamOutcome{{FirstRevision: 7, LastRevision: 7}}}
	q.Results = []event.CommandResult{{Outcome: stored, Digest: event.RequestDigest("C", &c.Payload)}}
	s.core.Confirmed(q)
	s.wait(handlerWaitTimeout)
	if c.Err != nil || !c.Outcome.Repeated || c.Outcome.Revision != 7 {
		t.Fatalf("%+v, %v", c.Outcome, c.Err)
	}
}

func TestReadInOtherVersionKeepsSession(t *testing.T) {
	s := newHarness(t, kindWithCommands("C"))
	other := kindWithCommands("Other")
	other.State = &gestav1.StateType{Version: 2}
	reader := s.attach(other)
	stored := eventwire.AppendEvent(nil, &eventwire.Event{ID: "e", Type: "E"})
	s.events = [][]byte{eventwire.AppendRecorded(nil, stored, 1, 1, []byte("k"), nil, 0)}
	s.assertServedBy("x", "C", s.att)
	s.execute(&Call{Request: Request{Kind: "k", Key: "x", StateVersion: &other.State.Version}, Received: s.now})
	s.assertSentTo(reader)
	if task := s.tasks[0]; task.Session != 0 || task.Revision != 1 || len(s.evicts) > 0 {
		t.Fatalf("task %+v, after %d evictions", task, len(s.evicts))
	}
}

// A call can arrive just after the last local handler of its state version has left.
func TestPreferredVersionOnAnotherNode(t *testing.T) {
	s := newHarness(t, kindWithCommands("C"))
	other := kindWithCommands("C")
	other.State = &gestav1.StateType{Version: 2}
	s.core.SetPeers([]Peer{{Node: 2, Report: transmitReport(t, newHarness(t, other).core, s.core)}})
	for _, command := range []string{"", "C"} {
		c := s.newCall("x", "", false)
		c.Command = command
		c.ReturnState = true
		c.StateVersion = &other.State.Version
		s.execute(c)
		if !isMoved(c.Err) {
			t.Errorf("command %q: got %v, want a redirect", command, c.Err)
		}
	}
}

// A command that returns no state is routed by its state version too.
func TestCommandVersionOnAnotherNode(t *testing.T) {
	s := newHarness(t, kindWithCommands("C"))
	other := kindWithCommands("C")
	other.State = &gestav1.StateType{Version: 2}
	s.core.SetPeers([]Peer{{Node: 2, Report: transmitReport(t, newHarness(t, other).core, s.core)}})
	c := s.newCall("x", "", false)
	c.StateVersion = &other.State.Version
	if _, node := s.core.Owner(c); node != 2 {
		t.Errorf("the command is routed to node %d, want 2", node)
	}
	c.Forwarded = true
	if s.execute(c); !isMoved(c.Err) {
		t.Errorf("got the error %v, want a redirect", c.Err)
	}
}

// The newest handler can be an old replica that has restarted, and does not know the reply's message.
func TestReplyUsesDescriptorsOfItsBuild(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{Commands: []*gestav1.CommandType{{Name: "C", ReplyType: "google.protobuf.Int32Value"}}})
	file := protodesc.ToFileDescriptorProto(wrapperspb.File_google_protobuf_wrappers_proto)
	descriptors, err := proto.Marshal(&descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{file}})
	if err == nil {
		s.att.bindings[0].conf.Schema, err = schema.Parse(descriptors)
	}
	if err != nil {
		t.Fatal(err)
	}
	var d Dispatcher
	d.configs.Store("k", s.attach(kindWithCommands("Other")).bindings[0].conf)
	c := s.send("x")
	c.Outcome.Reply = &event.Payload{ContentType: typeProtobuf, Data: []byte{1 << 3, 7}}
	d.ConvertToJSON(c)
	if got := string(c.Outcome.Reply.Data); got != "7" {
		t.Errorf("the reply is %q", got)
	}
}

// Until a node's report has arrived, the fields that its handlers read are unknown.
func TestNodeWithoutReport(t *testing.T) {
	s := newHarness(t, kindWithFields("a"))
	s.core.cfg.Owner = func(string, string) (bool, uint64) { return false, 2 }
	unreported := Peer{Node: 2, StateVersions: map[string]uint32{"k": 0}}
	newer := Peer{Node: 3, Report: transmitReport(t, newHarness(t, kindWithFields("a", "b")).core, s.core)}
	s.core.SetPeers([]Peer{unreported, newer})
	c := s.newCall("x", `{"b":1}`, false)
	if _, node := s.core.Owner(c); node != newer.Node {
		t.Errorf("the command is routed to node %d", node)
	}

	s.core.Detach(s.att, "left")
	s.core.SetPeers([]Peer{unreported})
	if _, node := s.core.Owner(s.newCall("x", `{"b":1}`, true)); node != unreported.Node {
		t.Errorf("a strict command is routed to node %d, want the only node with a handler, which checks it", node)
	}
}

// A node that has just started learns from the others which builds are part of a rollout, whatever their clocks.
func TestRestartWindow(t *testing.T) {
	s := newHarness(t, kindWithEventVersions(0))
	old := s.att.bindings[0].profile
	s.core.Detach(s.att, "left")
	s.wait(restartWindow - time.Second)
	started := newHarness(t, kindWithEventVersions(0, 1))
	started.wait(time.Hour)
	started.core.SetPeers([]Peer{{Node: 1, Report: transmitReport(t, s.core, started.core)}})
	for _, want := range []bool{true, false} {
		if got := started.core.directory.isRestart(old, []eventVersion{{"E", 1}}, started.now); got != want {
			t.Errorf("admitted: %t, want %t", got, want)
		}
		started.wait(time.Second)
	}
}

func TestRollbackLimitOfUnnamedBuilds(t *testing.T) {
	s := newHarness(t, kindWithEventVersions(0))
	writer := s.attach(kindWithEventVersions(0, 1))
	want := fmt.Sprintf("[build of process %s cannot read E version 1, which build of process %s may write]", s.att.name, writer.name)
	if got := fmt.Sprint(s.core.directory.fleet("k").rollbackLimits()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A copied quarantine is not reported again, and ends when its origin withdraws it.
func TestSharedQuarantine(t *testing.T) {
	for _, q := range []sharedQuarantine{{Key: "x", Digest: [32]byte{1}}, {Key: "x"}, {Command: "C"}} {
		now := time.Unix(1_700_000_000, 0)
		q.Kind = "k"
		q.Strikes = maxStrikes
		q.Last = now
		var tracker crashTracker
		isQuarantined := func() bool {
			entity := crashSubject{kind: "k", key: "x"}
			stats := tracker.lookup(entity, "C", func() [32]byte { return [32]byte{1} }, now)
			_, err := stats.quarantine(entity, "C", now)
			return err != nil
		}
		tracker.adopt("n1", []sharedQuarantine{q}, now)
		tracker.adopt("n2", nil, now)
		if !isQuarantined() || tracker.witnessed(now) != nil {
			t.Errorf("%+v: quarantined: %t, reported: %v", q, isQuarantined(), tracker.witnessed(now))
		}
		tracker.adopt("n1", nil, now)
		if isQuarantined() || tracker.nonEmpty.Load() {
			t.Errorf("%+v was not withdrawn", q)
		}
	}
}
