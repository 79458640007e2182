package source

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/test/testkit"
)

// coverageSim runs a recording core between a scripted database with one table, t, and a log. It knows independently of
// the spans whether the log holds a state of that table, and how old the state is.
type coverageSim struct {
	t      *testing.T
	random *rand.Rand
	now    time.Time

	script    []upstreamStep
	lostSteps int // the steps that a resync skips

	checkpoint document
	commits    []simCommit
	lastSerial uint64 // of the newest commit, if the worker has written it
	records    map[string][]byte
	index      coverage.Index
	heartbeat  coverage.Heartbeat

	core       *Core
	pending    []*Write
	feedOpen   bool
	next       int // the next step that the feed delivers
	number     uint64
	syncEnd    int // the number of steps that the running Sync awaits, or -1
	crashAfter int // the number of commits after which the worker crashes
	seen       map[coverage.Reason]bool
}

// upstreamStep is a batch. intact reports whether the log has a state of the table after it.
type upstreamStep struct {
	patch  string
	intact bool
	at     time.Time
}

// simCommit is the table after a commit, whose offset is its index plus one.
type simCommit struct {
	recorded time.Time
	steps    int
}

const (
	stepStale = `,"tables":{"t":{"unread":true,"polled":null}}`
	stepRead  = `,"tables":{"t":{"unread":false}}`
)

// episodes lists the sequences of patches that start and end with an intact table.
var episodes = [][]string{
	{""},
	{`,"part":{"number":1}`, `,"part":{"number":2}`, `,"part":null`},
	{stepStale, "", stepRead},
	{`,"tables":{"t":{"polled":true}}`, `,"tables":{"t":{"unread":true}}`, stepRead, stepStale, stepRead},
	{`,"tables":{"t":null}`, "", stepRead, "", stepStale, stepRead}, // removed, and added without a snapshot
}

func newCoverageSim(t *testing.T, seed uint64) *coverageSim {
	s := &coverageSim{
		t: t, random: rand.New(rand.NewPCG(seed, 2)), now: time.Unix(1_700_000_000, 0),
		checkpoint: document{}, records: map[string][]byte{}, seen: map[coverage.Reason]bool{},
	}
	s.produce(stepStale, "", stepRead)
	s.restart()
	return s
}

func (s *coverageSim) DescribeTable(name string, entry []byte) TableCoverage {
	var state struct{ Unread, Polled bool }
	s.must(json.Unmarshal(entry, &state))
	return TableCoverage{Topic: name, NeedsSnapshot: state.Unread, NotStreamed: state.Polled}
}

func (s *coverageSim) must(err error) {
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *coverageSim) produce(patches ...string) {
	for i, patch := range patches {
		s.script = append(s.script, upstreamStep{patch, i == len(patches)-1, s.now})
	}
}

func (s *coverageSim) restart() {
	s.core = NewCore(Settings{SourceID: "id", Name: "shop"}, fmt.Sprint("worker", s.random.Uint32()))
	s.core.recorder.viewed = []string{"t"}
	s.pending = nil
	s.feedOpen = false
}

func (s *coverageSim) storedSteps() (steps int) {
	at, _ := s.checkpoint["at"].(json.RawMessage)
	_ = json.Unmarshal(at, &steps)
	return steps
}

func (s *coverageSim) recorded() time.Time {
	if len(s.commits) == 0 {
		return s.now
	}
	return s.commits[len(s.commits)-1].recorded
}

// step performs the core's actions, and lets the feed and the log make random progress.
func (s *coverageSim) step() {
	s.now = s.now.Add(time.Duration(1+s.random.IntN(80)) * time.Millisecond)
	do := s.core.Next(s.now)
	s.pending = append(s.pending, do.Write...)
	if do.Sync {
		s.syncEnd = len(s.script)
	}
	switch {
	case do.Load:
		s.load()
	case do.Open != nil:
		s.open()
	case do.Close:
		s.feedOpen = false
		s.core.Closed()
	case s.feedOpen && s.syncEnd >= 0 && s.next >= s.syncEnd:
		s.syncEnd = -1
		s.core.Synced(SyncPoint{Batch: s.number}, s.recorded().UnixNano(), nil)
	case s.feedOpen && s.next < len(s.script) && s.random.IntN(2) == 0:
		s.number++
		s.core.Received(s.now, Batch{Number: s.number, Events: []Event{{Topic: "t"}}, Patch: s.patchOf(s.next)})
		s.next++
	case len(s.pending) > 0:
		s.write(nil)
	}
}

func (s *coverageSim) patchOf(step int) []byte {
	return fmt.Appendf(nil, `{"at":%d%s}`, step+1, s.script[step].patch)
}

func (s *coverageSim) load() {
	stored := storedCheckpoint{at: s.checkpoint.clone(), revision: uint64(len(s.commits))}
	stored.end = stored.revision
	stored.records = map[string]*coverage.Record{}
	for key, data := range s.records {
		record, err := coverage.Parse(key, data)
		s.must(err)
		stored.records[key] = &record
	}
	s.core.Loaded(s.now, stored, nil)
}

func (s *coverageSim) open() {
	s.next = s.storedSteps()
	if s.checkpoint["resume"] != nil {
		s.next = len(s.script)
		s.produce(stepStale+`,"part":null,"resume":null`, "", stepRead)
	} else if s.next < s.lostSteps {
		s.core.Opened(s.now, &GapError{})
		return
	}
	s.feedOpen, s.number, s.syncEnd = true, 0, -1
	s.core.Opened(s.now, nil)
	s.core.Describe(s)
}

// write commits the oldest pending write, and reports the given error instead of its outcome.
func (s *coverageSim) write(err error) {
	w := s.pending[0]
	s.pending = s.pending[1:]
	if w.Expect != uint64(len(s.commits)) || w.follows && s.lastSerial != w.serial-1 {
		s.core.WriteDone(s.now, w, errPrecedingFailed)
		return
	}
	for _, r := range w.records {
		r.Sequence++
		s.records[r.key], _ = json.Marshal(map[string]coverage.Record{"coverage": r.Record})
		s.must(s.index.Add(r.key, s.records[r.key]))
		if size := len(s.records[r.key]); size > 1500 {
			s.t.Fatalf("a record has %d bytes, want at most 1500", size)
		}
	}
	s.commit(w.Patch)
	s.lastSerial = w.serial
	if err == nil {
		w.Outcome.Position.Offset = uint64(len(s.commits))
	}
	s.core.WriteDone(s.now, w, err)
	if len(s.commits) == s.crashAfter {
		s.restart()
	}
}

// commit appends a checkpoint update, and checks the log as a crash or a restore would leave it.
func (s *coverageSim) commit(patch []byte) {
	s.lastSerial = 0
	s.must(s.checkpoint.apply(patch))
	s.must(s.heartbeat.Apply(patch))
	recorded := slices.MaxFunc([]time.Time{s.now, s.recorded()}, time.Time.Compare)
	s.commits = append(s.commits, simCommit{recorded, s.storedSteps()})
	s.checkPresent()
}

func (s *coverageSim) checkPresent() *coverage.Uncovered {
	return s.check(coverage.Point{Time: s.now, Offset: uint64(len(s.commits)), Present: true})
}

// check fails if a point is covered although the log has no recent state of the table there.
func (s *coverageSim) check(p coverage.Point) *coverage.Uncovered {
	u := s.index.CheckCapture("t", map[string]coverage.Heartbeat{"id": s.heartbeat}, p)
	if u != nil {
		s.seen[u.Reason] = true
		return u
	}
	steps := s.commits[p.Offset-1].steps
	if steps == 0 || !s.script[steps-1].intact {
		s.t.Fatalf("%+v is covered, but the table is incomplete after %d steps: %s", p, steps, s.records)
	}
	if steps < len(s.script) && p.Time.Sub(s.script[steps].at) > coverage.Window {
		s.t.Fatalf("%+v is covered, but lacks a change from %s: %s", p, s.script[steps].at, s.records)
	}
	return nil
}

// checkPast checks the first and the last time of each position.
func (s *coverageSim) checkPast() {
	for i, c := range s.commits[:len(s.commits)-1] {
		s.check(coverage.Point{Time: c.recorded, Offset: uint64(i + 1)})
		if next := s.commits[i+1].recorded; next.After(c.recorded) {
			s.check(coverage.Point{Time: next.Add(-1), Offset: uint64(i + 1)})
		}
	}
}

func (s *coverageSim) run(steps int) {
	for range steps {
		s.step()
	}
}

// injectFault causes a random fault.
func (s *coverageSim) injectFault() {
	switch s.random.IntN(9) {
	case 0:
		s.restart()
	case 1:
		s.now = s.now.Add(time.Duration(s.random.IntN(40)) * time.Second)
	case 2:
		s.core.FeedFailed(s.now, errors.New("the connection broke"))
	case 3:
		s.lostSteps = len(s.script)
		s.restart()
		s.run(20)
		s.core.Resume(Resync)
		s.run(10)
	case 4: // an earlier release leads
		s.commit([]byte(`{"gesta":{"writer":"old"}}`))
		for end := len(s.script); s.storedSteps() < end; {
			s.commit(s.patchOf(s.storedSteps()))
		}
		s.restart()
	case 5: // RewriteCheckpoint, which never repeats a writer's ID
		s.commit(s.checkpoint.writerPatch(fmt.Sprint("retention", len(s.commits))))
	case 6:
		if len(s.pending) > 0 {
			s.write(errs.New(errs.UnknownOutcome, "the response is lost"))
		}
	}
}

func (s *coverageSim) expectCovered() {
	if u := s.checkPresent(); u != nil {
		s.t.Fatalf("the present has the span %+v, want none: %s", u, s.records)
	}
}

// Under random faults, no point is covered wrongly, and a resync always ends the warnings.
func TestCoverageSimulation(t *testing.T) {
	seen := map[coverage.Reason]bool{}
	seeds := uint64(25)
	if testkit.IsLong() {
		seeds = 2000
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newCoverageSim(t, seed)
			s.seen = seen
			for range 25 {
				s.run(s.random.IntN(40))
				s.produce(episodes[s.random.IntN(len(episodes))]...)
				s.run(s.random.IntN(15))
				s.injectFault()
			}
			s.core.Resume(Resync)
			s.run(400)
			s.expectCovered()
			s.checkPast()
		})
	}
	for _, reason := range append([]coverage.Reason{coverage.Behind, coverage.Transaction}, tableReasons...) {
		if !seen[reason] {
			t.Errorf("no point had the reason %s, want every reason", reason)
		}
	}
}

func TestCoverageSurvivesCrashAfterEveryWrite(t *testing.T) {
	for crashAfter, commits := 1, 1; crashAfter <= commits; crashAfter++ {
		for seed := range uint64(3) {
			s := newCoverageSim(t, seed)
			s.crashAfter = crashAfter
			for _, episode := range episodes {
				s.produce(episode...)
				s.run(70)
				s.expectCovered()
			}
			s.checkPast()
			commits = max(commits, len(s.commits))
		}
	}
}

// A healthy source is always covered. While it is idle, it writes heartbeats only for a captured view.
func TestHealthySourceIsCovered(t *testing.T) {
	s := newCoverageSim(t, 1)
	s.run(50)
	for i := range 4000 {
		if i < 2000 && i%4 == 0 {
			s.produce("")
		}
		s.step()
		s.expectCovered()
	}
	s.core.recorder.viewed = []string{"another"}
	s.run(5)
	commits := len(s.commits)
	s.run(2000)
	if len(s.commits) != commits {
		t.Errorf("an idle source without a view wrote %d commits, want none", len(s.commits)-commits)
	}
	s.commit(s.checkpoint.writerPatch("retention"))
	s.core.recorder.viewed = []string{"t"}
	s.run(30)
	s.expectCovered()
	if record := s.sourceRecord(); record.Sequence != 1 || record.LastSpan != 0 {
		t.Errorf("the source has the record %+v, want its first, without a span", record)
	}
}

func (s *coverageSim) sourceRecord() coverage.Record {
	record, err := coverage.Parse("", s.records[coverage.SourceKey("id")])
	s.must(err)
	return record
}

func TestKeyLinksStartAfterEarlierReleases(t *testing.T) {
	s := newCoverageSim(t, 1)
	s.run(50)
	s.restart()
	s.run(50)
	if got := s.sourceRecord().KeyLinksFrom; got != 1 {
		t.Errorf("after a restart, the links start at %d, want 1", got)
	}
	s.commit([]byte(`{"gesta":{"writer":"earlier"}}`))
	want := uint64(len(s.commits)) + 1
	s.restart()
	s.run(50)
	if got := s.sourceRecord().KeyLinksFrom; got != want {
		t.Errorf("after a rollback, the links start at %d, want %d", got, want)
	}
}

// An upgraded source can reconnect many times before it completes its first heartbeat.
func TestKeyLinksStartOnceAcrossReconnects(t *testing.T) {
	s := newCoverageSim(t, 1)
	s.run(50)
	s.commit([]byte(`{"gesta":{"writer":"earlier"}}`))
	want := uint64(len(s.commits)) + 1
	s.restart()
	for range 3 {
		s.produce("")
		for s.storedSteps() < len(s.script) {
			s.step()
			s.syncEnd = -1
		}
		s.core.FeedFailed(s.now, errors.New("the connection broke"))
	}
	if got := s.sourceRecord(); got.KeyLinksFrom != want || got.Sequence != 2 {
		t.Errorf("got the record %+v, want the second, with links from %d", got, want)
	}
}

// After the clock has stepped back, recorded time does not advance, so a time selects none of the new commits.
func TestCoverageAfterClockStepsBack(t *testing.T) {
	s := newCoverageSim(t, 1)
	s.run(3000)
	s.now = s.now.Add(-time.Minute)
	repeated := s.now.Add(30 * time.Second)
	s.run(20)
	for range 3000 {
		s.step()
		s.expectCovered()
	}
	if s.check(coverage.Point{Time: repeated, Offset: uint64(len(s.commits))}) == nil {
		t.Error("a time that occurred twice is covered, want a span")
	}
}
