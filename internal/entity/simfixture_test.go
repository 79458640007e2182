package entity

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"google.golang.org/protobuf/proto"
)

// eventData is the payload of simulated events. It records the command and the state on which it was decided, so the
// log reveals any decision that was made on a wrong state.
type eventData struct {
	Command string
	On      uint64 // the fold of all earlier events
	After   uint64 // the revision at which it was decided
}

// tally is the simulated state: a hash that differs for every history.
type tally struct {
	Sum      uint64
	Revision uint64
}

func (s *tally) fold(typ, id string) {
	if s.Revision++; typ == event.Tombstone {
		s.Sum = 0
		return
	}
	h := fnv.New64a()
	fmt.Fprintf(h, "%d/%d/%s/%s", s.Sum, s.Revision, typ, id)
	s.Sum = h.Sum64()
}

// encode encodes the state in a build's version. The older build cannot read the newer version.
func (s *tally) encode(version uint32) *event.State {
	b, _ := json.Marshal(s)
	return &event.State{Version: version, Payload: event.Payload{Type: "tally", Data: append([]byte{byte(version)}, b...)}}
}

func readTally(s *event.State) (t tally, err error) {
	if len(s.Data) == 0 || uint32(s.Data[0]) != s.Version {
		return t, fmt.Errorf("the data are not of version %d: %s", s.Version, s.Data)
	}
	return t, json.Unmarshal(s.Data[1:], &t)
}

// record is an event in the simulated log.
type record struct {
	offset  uint64
	typ     string
	version uint32
	id      string
	data    []byte
	state   *event.State // snapshot, if any
}

// stream holds the committed events of one entity.
type stream struct {
	records   []record
	compacted uint64 // number of leading events removed by compaction
}

func (s *stream) at(revision uint64) tally {
	var t tally
	for _, r := range s.records[:revision] {
		t.fold(r.typ, r.id)
	}
	return t
}

// simulation simulates the log, handlers and callers of a core, deterministically from a seed.
type simulation struct {
	t    *testing.T
	rand *rand.Rand
	core *Core
	now  time.Time
	// noRecreate forbids recreating deleted entities.
	noRecreate bool

	streams  map[string]*stream
	offset   uint64
	heads    map[string]uint64 // including proposed commits
	commands map[string]*event.Outcome
	inFlight []*event.Call     // accepted but not yet committed, in order
	waiting  []pendingResponse // non-writing outcomes, held until all earlier commits are applied
	outcomes []*event.Call     // not yet delivered to the core
	loads    []*LoadRequest
	confirms []*Confirmation

	tx          *transactions // nil if the workload has none
	stateReader *stateReader  // may be nil

	nodes   []*Core       // starts with core; the others exist only with cluster
	readers map[any]*Core // the node of each load and confirmation
	cluster *simCluster   // may be nil

	handlers []*actor
	calls    map[*Call]*request
	retry    []*request
	acked    int
	made     int
	counts   map[string]int
	noFaults bool
	deletes  bool
	checks   bool
	builds   bool // run two builds, concurrently and alternately
	// compacts enables compaction by snapshot.
	compacts bool
	// foldsOnce and single give handlers the FoldsOnce and SingleCommand capabilities.
	foldsOnce, singleCommand bool
}

type pendingResponse struct {
	call  *event.Call
	after int // number of commits in flight ahead of it
}

// request is a command across all of its attempts.
type request struct {
	key, id, command string
	done             bool
	tries            int
}

const testTimeout = 2 * time.Second

const testKind = "things"

// keys lists the entities' keys. kindOf returns their kinds.
var keys = []string{"k0", "k1", "k2", "other"}

func kindOf(key string) string {
	if key == "other" {
		return "others"
	}
	return testKind
}

func newSimulation(t *testing.T, seed uint64) *simulation {
	lim := limits.Default()
	w := &simulation{t: t, rand: rand.New(rand.NewPCG(seed, 1)), now: time.Unix(1_700_000_000, 0), streams: map[string]*stream{}, heads: map[string]uint64{},
		commands: map[string]*event.Outcome{}, calls: map[*Call]*request{}, counts: map[string]int{}}
	w.core = New(Config{Limits: lim, Logger: slog.New(slog.DiscardHandler), IDPrefix: "s", Listener: &Listener{
		Reset: func(string) { w.counts["resets"]++ }, Faulted: func(_, what string) { w.counts[what]++ }, Breaker: func(string, bool) { w.counts["breakers"]++ },
		Loaded: func(string, int, time.Duration) { w.counts["loads"]++ }, Evicted: func(_, reason string) { w.counts[reason]++ },
	}})
	w.core.At(w.now)
	w.nodes = []*Core{w.core}
	w.readers = map[any]*Core{}
	return w
}

func (w *simulation) stream(key string) *stream {
	s := w.streams[key]
	if s == nil {
		s = &stream{}
		w.streams[key] = s
	}
	return s
}

// applyStep carries out the pending Step of each node.
func (w *simulation) applyStep() {
	for _, core := range w.nodes {
		w.applyStepOf(core)
	}
}

func (w *simulation) applyStepOf(core *Core) {
	s := core.Take()
	if w.tx != nil {
		w.applyRemoteStep()
		w.finishTransactions(s.Finished)
	}
	for _, call := range s.Commits {
		call.Shard = core
		w.validate(call)
	}
	w.release(0)
	for _, a := range s.Send {
		f := a.take()
		for _, h := range w.handlers {
			if h.a == a && !h.detached {
				h.receive(&f)
			}
		}
	}
	for _, l := range s.Loads {
		w.readers[l] = core
	}
	for _, q := range s.Confirms {
		w.readers[q] = core
	}
	w.loads = append(w.loads, s.Loads...)
	w.confirms = append(w.confirms, s.Confirms...)
	for _, call := range s.Done {
		w.done(call)
	}
	if len(core.out.step.Loads) > 0 {
		w.applyStepOf(core) // sending parts has triggered further loads
	}
}

// validate accepts or rejects a commit, as the shard does.
func (w *simulation) validate(call *event.Call) {
	if w.chance(2) {
		call.Err = errs.New(errs.Busy, "busy")
		w.outcomes = append(w.outcomes, call)
		return
	}
	c := call.Commit
	if c.Transaction != nil {
		w.validateTransaction(call)
		return
	}
	key, head := string(c.Streams[0].Key), uint64(0)
	if head = uint64(len(w.stream(key).records)); w.heads[key] > head {
		head = w.heads[key]
	}
	if prior := w.commands[key+"\x00"+string(c.CommandID)]; len(c.CommandID) > 0 && prior != nil {
		call.Outcome = *prior
		call.Outcome.Duplicate = true
		w.waiting = append(w.waiting, pendingResponse{call, len(w.inFlight)})
		return
	}
	for _, f := range w.inFlight {
		if len(c.CommandID) > 0 && string(f.Commit.CommandID) == string(c.CommandID) && string(f.Commit.Streams[0].Key) == key {
			call.Outcome = f.Outcome
			call.Outcome.Duplicate = true
			w.waiting = append(w.waiting, pendingResponse{call, len(w.inFlight)})
			return
		}
	}
	if !c.Streams[0].Expect.Met(head) || c.Streams[0].ExpectedID != nil && string(c.Streams[0].ExpectedID) != w.lastEventID(key) {
		call.Err = errs.New(errs.Conflict, "conflict")
		w.waiting = append(w.waiting, pendingResponse{call, len(w.inFlight)})
		return
	}
	n := uint64(len(c.Streams[0].Events))
	call.Outcome = event.Outcome{Reply: c.Reply, Streams: []event.StreamOutcome{{FirstRevision: head + 1, LastRevision: head + n}}}
	w.heads[key] = head + n
	w.inFlight = append(w.inFlight, call)
}

// lastEventID returns the ID of a stream's last proposed or applied event.
func (w *simulation) lastEventID(key string) string {
	for _, f := range slices.Backward(w.inFlight) {
		for _, s := range f.Commit.Streams {
			if string(s.Key) == key {
				return string(s.Events[len(s.Events)-1].ID)
			}
		}
	}
	if rs := w.stream(key).records; len(rs) > 0 {
		return rs[len(rs)-1].id
	}
	return ""
}

// commit applies the oldest commit.
func (w *simulation) commit() {
	call := w.inFlight[0]
	w.inFlight = w.inFlight[1:]
	w.apply(call)
	w.outcomes = append(w.outcomes, call)
	w.release(1)
}

func (w *simulation) apply(call *event.Call) {
	c := call.Commit
	if c.Transaction != nil {
		w.applyTransaction(call)
		return
	}
	key := string(c.Streams[0].Key)
	s := w.stream(key)
	if got := uint64(len(s.records)) + 1; call.Outcome.Streams[0].FirstRevision != got {
		w.t.Fatalf("the test's log is wrong: %d, not %d", call.Outcome.Streams[0].FirstRevision, got)
	}
	states := w.snapshotsOf(c)
	for i, e := range c.Streams[0].Events {
		var m gestav1.Event
		if err := proto.Unmarshal(e.Bytes, &m); err != nil {
			w.t.Fatal(err)
		}
		w.check(s, &m)
		w.offset++
		r := record{
			offset: w.offset, typ: m.Type, version: m.SchemaVersion, id: m.Id, data: m.Data, state: states[i],
		}
		if s.records = append(s.records, r); w.compacts && r.typ == "foreign" { // as if another node had run the entity
			n := len(s.records)
			after := s.at(uint64(n))
			s.records[n-1].state = after.encode(1)
		}
		if w.foldsOnce && kindOf(key) != testKind && r.state == nil && r.typ != "foreign" {
			w.t.Fatalf("event %s was stored without the state after it", r.id)
		}
		if r.state == nil || r.state.Type == event.Tombstone {
			continue
		}
		want := s.at(uint64(len(s.records)))
		if got, err := readTally(r.state); err != nil || got != want {
			w.t.Fatalf("a commit has state %+v, want %+v: %v", got, want, err)
		}
	}
	call.Outcome.Position = position.Position{Shard: 1, History: 1, Offset: w.offset}
	if len(c.CommandID) > 0 {
		id := key + "\x00" + string(c.CommandID)
		if w.commands[id] != nil {
			w.t.Fatalf("command %q has two effects", c.CommandID)
		}
		o := call.Outcome
		w.commands[id] = &o
	}
}

// snapshotsOf returns a commit's snapshots, indexed by event.
func (w *simulation) snapshotsOf(c *event.Commit) []*event.State {
	states := make([]*event.State, len(c.Streams[0].Events))
	if c.Streams[0].State != nil {
		w.counts["carried"]++
		states[len(states)-1] = c.Streams[0].State
	}
	if n := len(c.Streams[0].EarlierStates); n > 0 && n != len(states)-1 {
		w.t.Fatalf("a commit of %d events has %d earlier states", len(states), n)
	}
	for i := range c.Streams[0].EarlierStates {
		w.counts["carried between"]++
		states[i] = &c.Streams[0].EarlierStates[i]
	}
	return states
}

// check asserts that an event was decided on the history to which it is appended.
func (w *simulation) check(s *stream, m *gestav1.Event) {
	if m.Type == event.Tombstone || m.Type == "foreign" {
		return
	}
	if n := len(s.records); w.noRecreate && n > 0 && s.records[n-1].typ == event.Tombstone {
		w.t.Fatalf("a deleted entity that may not be recreated got event %s", m.Id)
	}
	var f eventData
	if err := json.Unmarshal(m.Data, &f); err != nil {
		w.t.Fatal(err)
	}
	if f.After != uint64(len(s.records)) || f.On != s.at(f.After).Sum {
		w.t.Fatalf("command %s was decided at revision %d on a wrong state; its event has revision %d", f.Command, f.After, len(s.records)+1)
	}
}

// loseLeadership drops all unapplied commits, like a leader that loses its leadership.
func (w *simulation) loseLeadership() {
	w.counts["lost"] += len(w.inFlight)
	for _, call := range w.inFlight {
		if call.Commit.Transaction != nil {
			delete(w.tx.stored, string(call.Commit.CommandID))
		}
		call.Outcome, call.Err = event.Outcome{}, errs.New(errs.NoLeader, "lost")
		w.outcomes = append(w.outcomes, call)
	}
	for _, a := range w.waiting {
		a.call.Outcome, a.call.Err = event.Outcome{}, errs.New(errs.NoLeader, "lost")
		w.outcomes = append(w.outcomes, a.call)
	}
	w.inFlight, w.waiting, w.heads = nil, nil, map[string]uint64{}
}

func (w *simulation) release(applied int) {
	kept := w.waiting[:0]
	for _, a := range w.waiting {
		if a.after -= applied; a.after <= 0 {
			w.outcomes = append(w.outcomes, a.call)
			continue
		}
		kept = append(kept, a)
	}
	w.waiting = kept
}

// load imitates the shard's Load, with random failures.
func (w *simulation) load(l *LoadRequest) {
	if w.chance(3) {
		w.counts["failed loads"]++
		l.Result, l.Err = event.LoadResult{}, errs.New(errs.Unavailable, "the log cannot be read")
		w.readers[l].Loaded(l)
		return
	}
	s := w.stream(string(l.Spec.Key))
	if w.compacts && (l.Spec.After > 0 || w.chance(20)) {
		w.compact(string(l.Spec.Key))
	}
	n := uint64(len(s.records))
	upTo := n
	if l.Spec.MaxRevision > 0 {
		upTo = min(upTo, l.Spec.MaxRevision)
	}
	got := event.LoadResult{Head: event.Head{Revision: n}, Base: l.Spec.After}
	if l.Spec.After == 0 {
		from := upTo
		if l.Spec.Below > 0 {
			from = min(from, l.Spec.Below-1)
		}
		for r := from; r > s.compacted; r-- {
			st := s.records[r-1].state
			if st != nil && st.Type == event.Tombstone {
				got.Base, got.Deleted = r, r == upTo
				break
			}
			if st != nil && l.Spec.Accept.Has(st.Type, st.Version) {
				got.Base, got.Snapshot = r, st
				break
			}
		}
	}
	if got.Revision = got.Base; got.Deleted {
		got.Revision-- // include the tombstone itself
	}
	if got.Revision < min(s.compacted, upTo) {
		w.counts["trimmed"]++
		if l.Spec.After > 0 && l.entity != nil {
			w.counts["overtaken"]++
		}
		l.Result, l.Err = event.LoadResult{}, errs.New(errs.Trimmed, "the events before revision %d are gone", s.compacted+1)
		w.readers[l].Loaded(l)
		return
	}
	for got.Revision < upTo {
		if len(got.Events) == 3 {
			got.More = true
			break
		}
		r := s.records[got.Revision]
		got.Revision++
		if got.Deleted = r.typ == event.Tombstone; got.Deleted {
			got.Base, got.Snapshot, got.Events = got.Revision, nil, nil
		}
		b, _ := proto.Marshal(&gestav1.RecordedEvent{Event: &gestav1.Event{Id: r.id, Type: r.typ, SchemaVersion: r.version, Data: r.data}, Revision: got.Revision, Offset: r.offset})
		got.Events = append(got.Events, b)
	}
	if got.Revision > 0 {
		got.Position = position.Position{Shard: 1, History: 1, Offset: s.records[got.Revision-1].offset}
	}
	l.Result, l.Err = got, nil
	w.readers[l].Loaded(l)
}

func (w *simulation) confirm(q *Confirmation) {
	if w.chance(3) {
		w.counts["failed confirmations"]++
		q.Err = errs.New(errs.Unavailable, "the log cannot be asked")
		w.readers[q].Confirmed(q)
		return
	}
	key := string(q.Key)
	q.Head = uint64(len(w.stream(key).records))
	for i, id := range q.IDs {
		if o := w.commands[key+"\x00"+id]; id != "" && o != nil {
			var digest [32]byte
			for _, cmd := range q.commands {
				if cmd.call.ID == id {
					digest = cmd.digest
				}
			}
			q.Results = append(q.Results, event.CommandResult{Index: i, Outcome: *o, Digest: digest})
		}
	}
	w.readers[q].Confirmed(q)
}

// appendExternal appends an event from an external writer.
func (w *simulation) appendExternal(key string) {
	w.counts["foreign"]++
	head := max(uint64(len(w.stream(key).records)), w.heads[key])
	b, _ := proto.Marshal(&gestav1.Event{Id: fmt.Sprint("foreign-", w.counts["foreign"]), Type: "foreign"})
	c := &event.Commit{Streams: []event.Append{{Topic: []byte(kindOf(key)), Key: []byte(key), Events: []event.Prepared{{Bytes: b}}}}}
	call := &event.Call{Commit: c, User: (*write)(nil), Outcome: event.Outcome{Streams: []event.StreamOutcome{{FirstRevision: head + 1, LastRevision: head + 1}}}}
	w.heads[key] = head + 1
	w.inFlight = append(w.inFlight, call)
}

// compact removes the events before the second-newest snapshot that every build can read.
func (w *simulation) compact(key string) {
	s, behind := w.stream(key), false
	for r := uint64(len(s.records)); r > s.compacted+1; r-- {
		st := s.records[r-1].state
		if st == nil || st.Type == event.Tombstone || st.Version != 1 {
			continue
		}
		if behind {
			w.counts["compacted"]++
			s.compacted = r - 1
			return
		}
		behind = true
	}
}

func (w *simulation) chance(percent int) bool { return !w.noFaults && w.rand.IntN(100) < percent }

// sendCommand sends a new command or retries an earlier one.
func (w *simulation) sendCommand() {
	var q *request
	if len(w.retry) > 0 && w.rand.IntN(2) == 0 {
		i := w.rand.IntN(len(w.retry))
		q = w.retry[i]
		w.retry = append(w.retry[:i], w.retry[i+1:]...)
	} else {
		w.made++
		q = &request{key: w.key(), id: fmt.Sprint("c", w.made), command: []string{"do", "do", "do", "two", "look", "no"}[w.rand.IntN(6)]}
		if w.builds && w.rand.IntN(10) == 0 {
			q.command = "gift"
		}
		if w.deletes && w.rand.IntN(20) == 0 {
			q.command = "end"
		}
	}
	w.send(q)
	if w.chance(5) {
		w.send(q) // an immediate duplicate
	}
}

func (w *simulation) key() string { return keys[w.rand.IntN(len(keys))] }

func (w *simulation) send(q *request) {
	q.tries++
	call := &Call{
		Request:  Request{Kind: kindOf(q.key), Key: q.key, Command: q.command, ID: q.id},
		Received: w.now, Deadline: w.now.Add(time.Duration(1+w.rand.IntN(20)) * time.Second),
	}
	if w.chance(5) {
		call.Command, call.ID = "", ""
		q = nil
	}
	w.calls[call] = q
	if w.cluster != nil {
		w.sendToCluster(call)
		return
	}
	if n := len(w.stream(call.Key).records); q == nil && n > 0 && w.chance(50) {
		w.counts["folds"]++
		w.core.Fold(call, 1+uint64(w.rand.IntN(n)))
		return
	}
	w.core.Execute(call)
}

func (w *simulation) done(call *Call) {
	if call.Part != nil {
		call.Done(call)
		return
	}
	if w.cluster != nil && isMoved(call.Err) && w.now.Before(call.Deadline) {
		w.reroute(call)
		return
	}
	if w.cluster != nil {
		w.checkRouting(call)
	}
	q, ok := w.calls[call]
	if !ok {
		w.t.Fatalf("a call was answered twice: %+v", call)
	}
	delete(w.calls, call)
	w.counts[string(errs.CodeOf(call.Err))]++
	s := w.stream(call.Key)
	if call.Err == nil {
		w.checkResponse(call, s)
	}
	if q == nil {
		return
	}
	switch code := errs.CodeOf(call.Err); code {
	case "":
		q.done = true
		w.acked++
		w.counts[q.command]++
	case errs.Rejected, errs.Internal, errs.Gone:
	case errs.Busy, errs.Unavailable, errs.NoLeader, errs.UnknownOutcome, errs.Conflict:
		w.retry = append(w.retry, q)
	case errs.Invalid:
		if w.retry = append(w.retry, q); q.command != "gift" {
			w.t.Fatalf("%s: %v", q.command, call.Err)
		}
	default:
		w.t.Fatalf("%s: %v", code, call.Err)
	}
}

// checkResponse asserts that a response is consistent with the log.
func (w *simulation) checkResponse(call *Call, s *stream) {
	o := &call.Outcome
	if o.Revision > uint64(len(s.records)) {
		w.t.Fatalf("answered at revision %d, which is not stored", o.Revision)
	}
	if call.Command == "" {
		if got, err := readTally(o.State); err != nil || got != s.at(o.Revision) {
			w.t.Fatalf("the state at %d is %+v, want %+v: %v", o.Revision, got, s.at(o.Revision), err)
		}
		return
	}
	if o.Events == 0 {
		if string(o.Reply.Data) != fmt.Sprint(s.at(o.Revision).Sum) {
			w.t.Fatalf("%s was answered %s at revision %d", call.ID, o.Reply.Data, o.Revision)
		}
		return
	}
	for i := range o.Events {
		r := s.records[o.Revision-1-uint64(i)]
		if !strings.HasPrefix(r.id, call.ID+"/") {
			w.t.Fatalf("%s was acknowledged at revision %d, where event %s is", call.ID, o.Revision, r.id)
		}
	}
}
