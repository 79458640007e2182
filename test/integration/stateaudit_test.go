package integration

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/test/testcluster"
)

// meterBuild is a build of a kind that sums readings.
type meterBuild struct {
	factor        int // by which fold multiplies a reading
	stateVersion  uint32
	stateType     string
	eventVersion  uint32
	snapshotEvery int
	stamps        bool // fold is not deterministic
	hangs         bool // fold exceeds the timeout
	hasUnit       bool // the state has a further field, which fold does not set
	converts      bool // it converts a snapshot of the previous version to the zero state
}

type meterReading struct {
	N int `json:"n"`
}

// meterSite is a node that serves one meterBuild at a time.
type meterSite struct {
	*tillRollout
	stop  func()
	folds atomic.Int64
}

func runMeterSite(t *testing.T, name string, test func(s *meterSite)) {
	t.Run(name, func(t *testing.T) {
		testcluster.Run(t, func(t *testing.T) {
			c := testcluster.New(t, "n1")
			c.Options = []node.Option{node.WithViews(viewnode.Start)}
			c.Start()
			db := c.Client()
			_, err := db.AddShard(t.Context(), 1)
			noError(t, err)
			_, err = db.CreateTopic(t.Context(), "meter", client.OnShards(1, 2))
			noError(t, err)
			test(&meterSite{tillRollout: &tillRollout{t: t, nodes: c.Running(), db: db, kind: "meter"}, stop: func() {}})
		})
	})
}

// serve replaces the running build.
func (s *meterSite) serve(b meterBuild) {
	s.stop()
	if b.hasUnit {
		type state struct {
			meterReading
			Unit string `json:"unit"`
		}
		serveMeter(s, b, func(m state, n int) state { return state{meterReading: meterReading{m.N + n}} })
	} else {
		serveMeter(s, b, func(m meterReading, n int) meterReading { return meterReading{m.N + n} })
	}
}

func serveMeter[S any](s *meterSite, b meterBuild, add func(S, int) S) {
	kind := &client.Entity[S, meterReading, meterReading]{
		Kind: s.kind, StateVersion: b.stateVersion, StateType: b.stateType, SnapshotEvery: b.snapshotEvery,
		Commands: client.Commands[meterReading]{"Read": {}},
		Events:   client.Events[meterReading]{"Reading": {b.eventVersion: {}}},
		Decide: func(_ S, c meterReading, _ *client.About) (client.Decision[meterReading], error) {
			return client.Decision[meterReading]{Events: []meterReading{c}}, nil
		},
		Fold: func(state S, e meterReading) S {
			stamp := int(s.folds.Add(1))
			if b.hangs {
				<-time.After(20 * time.Second)
			}
			if b.stamps {
				return add(state, stamp)
			}
			return add(state, e.N*b.factor)
		},
	}
	if b.converts {
		kind.OldStates = map[uint32]func([]byte) (S, error){b.stateVersion - 1: func([]byte) (zero S, _ error) { return zero, nil }}
	}
	stop, err := s.db.StartServing(testcluster.Context(s.t), client.Service{Name: "meters", Kinds: []client.Kind{kind}})
	noError(s.t, err)
	s.t.Cleanup(stop)
	s.stop = stop
}

// read sends an entity count readings of 1.
func (s *meterSite) read(key string, count int) {
	for range count {
		command := client.Command{Kind: s.kind, Key: key, Name: "Read", Payload: client.Payload{Data: []byte(`{"n":1}`)}}
		_, err := s.db.Execute(s.t.Context(), command)
		noError(s.t, err)
	}
}

func (s *meterSite) ensure(yaml string) {
	_, _, err := s.db.Apply(s.t.Context(), []client.Declarations{{Name: "meter.yaml", Text: []byte(yaml)}})
	noError(s.t, err)
}

func (s *meterSite) migrateBy(factor int) {
	s.ensure(fmt.Sprintf(`{kind: schema, name: reading, topic: meter, type: Reading, versions: {
		0: {json: {type: object}}, 1: {json: {type: object}, migrate: {set: {n: 'int(data.n) * %d'}}}}}`, factor))
}

// wantAudit waits for the audit that a change causes, and checks that the problems contain want, or that there are none.
func (s *meterSite) wantAudit(want string) {
	s.t.Helper()
	<-time.After(15 * time.Second)
	if got := s.problems(); !strings.Contains(got, want) || (want == "") != (got == "") {
		s.t.Errorf("the problems are %q, want %q", got, want)
	}
}

func TestAuditReportsStaleStates(t *testing.T) {
	const staleSnapshot = "stale_snapshots meter the snapshot at revision 2 of meter/a differs"
	runMeterSite(t, "changed fold", func(s *meterSite) {
		s.serve(meterBuild{factor: 1, snapshotEvery: 2})
		s.read("a", 3)
		for i := range 40 { // so that a has none of the newest events
			s.read(fmt.Sprint(i), 1)
		}
		s.wantAudit("")
		s.serve(meterBuild{factor: 2, snapshotEvery: 2})
		s.wantAudit(staleSnapshot)
		s.serve(meterBuild{factor: 1, snapshotEvery: 2})
		s.wantAudit("")
		s.serve(meterBuild{factor: 2, snapshotEvery: 2})
		s.wantAudit(staleSnapshot)
		s.serve(meterBuild{factor: 2, snapshotEvery: 2, stateVersion: 1})
		s.wantAudit("")
	})
	runMeterSite(t, "changed fold without snapshots", func(s *meterSite) {
		s.serve(meterBuild{factor: 1})
		s.read("a", 3)
		s.ensure("{kind: view, name: meters, topic: meter, with_state: true, columns: {n: state.n}}")
		s.wantAudit("")
		s.serve(meterBuild{factor: 2})
		s.wantAudit("stale_snapshots meter the state in a view at revision 3 of meter/a differs")
		noError(s.t, s.db.RebuildView(s.t.Context(), "meters"))
		<-time.After(time.Minute)
		s.wantAudit("")
	})
	runMeterSite(t, "reused version", func(s *meterSite) {
		s.serve(meterBuild{factor: 1, snapshotEvery: 50, stateVersion: 1})
		s.read("a", 510)
		s.serve(meterBuild{factor: 2, snapshotEvery: 5, stateVersion: 2})
		s.read("a", 10)
		s.serve(meterBuild{factor: 1, snapshotEvery: 50, stateVersion: 1})
		s.wantAudit("")
		s.serve(meterBuild{factor: 3, snapshotEvery: 5, stateVersion: 2})
		s.wantAudit("within state version 2")
	})
	runMeterSite(t, "changed state type", func(s *meterSite) {
		s.serve(meterBuild{factor: 1, snapshotEvery: 2, stateType: "old"})
		s.read("a", 3)
		s.serve(meterBuild{factor: 1, snapshotEvery: 2, stateType: "new"})
		s.wantAudit("")
		s.serve(meterBuild{factor: 2, snapshotEvery: 2, stateType: "new"})
		s.wantAudit(`the snapshot of type "old" at revision 2`)
	})
	runMeterSite(t, "corrected migration", func(s *meterSite) {
		s.serve(meterBuild{factor: 1, snapshotEvery: -1})
		s.read("a", 1)
		s.read("loaded", 1)
		s.migrateBy(10)
		s.serve(meterBuild{factor: 1, snapshotEvery: 2, eventVersion: 1})
		s.read("a", 1)
		wantSum := func(want string) {
			state, err := s.db.State(s.t.Context(), s.kind, "loaded")
			noError(s.t, err)
			if string(state.Data) != want {
				s.t.Errorf("the state is %s, want %s", state.Data, want)
			}
		}
		wantSum(`{"n":10}`)
		s.wantAudit("")
		s.migrateBy(100)
		s.wantAudit(staleSnapshot)
		wantSum(`{"n":100}`)
	})
}

func TestAuditAcceptsHarmlessDifferences(t *testing.T) {
	runMeterSite(t, "new field with a default", func(s *meterSite) {
		s.serve(meterBuild{factor: 1, snapshotEvery: 2})
		s.read("a", 2)
		s.serve(meterBuild{factor: 1, snapshotEvery: 2, hasUnit: true})
		before := s.folds.Load()
		s.wantAudit("")
		<-time.After(11 * time.Minute) // an idle kind is not audited again
		if got := s.folds.Load() - before; got != 2 {
			s.t.Errorf("the audits folded %d events, want 2", got)
		}
	})
	runMeterSite(t, "new field with a default, and a view", func(s *meterSite) {
		s.serve(meterBuild{factor: 1})
		s.read("a", 3)
		s.ensure("{kind: view, name: meters, topic: meter, with_state: true, columns: {n: state.n}}")
		s.wantAudit("")
		s.serve(meterBuild{factor: 1, hasUnit: true})
		s.wantAudit("")
	})
	runMeterSite(t, "state that varies by itself", func(s *meterSite) {
		s.serve(meterBuild{stamps: true, snapshotEvery: 2})
		s.read("a", 2)
		s.wantAudit("")
	})
}

func TestAuditIsSuspendedAfterAHang(t *testing.T) {
	runMeterSite(t, "hang", func(s *meterSite) {
		s.serve(meterBuild{factor: 1, snapshotEvery: 2})
		s.read("a", 2)
		s.serve(meterBuild{factor: 1, snapshotEvery: 2, hangs: true})
		before := s.folds.Load()
		<-time.After(12 * time.Minute)
		if got := s.folds.Load() - before; got != 2 {
			s.t.Errorf("the audits folded %d events, want 2", got)
		}
	})
}

// wantOnlyAdvice checks that a difference is attributed to old_states, and not to a changed fold.
func (s *meterSite) wantOnlyAdvice() {
	s.t.Helper()
	s.wantAudit("old_states_differ")
	if got := s.problems(); strings.Contains(got, "stale_snapshots") {
		s.t.Errorf("the problems are %q, want only advice", got)
	}
}

func TestAuditDistinguishesConversionsFromChangedFolds(t *testing.T) {
	v1 := meterBuild{factor: 1, snapshotEvery: 2, stateVersion: 1}
	v2 := meterBuild{factor: 1, snapshotEvery: 2, stateVersion: 2, converts: true}
	changed := v2
	changed.factor = 2
	for _, events := range [][2]int{{2, 5}, {504, 5}, {4, 505}} { // an audit starts from a snapshot after revision 500
		runMeterSite(t, fmt.Sprint(events), func(s *meterSite) {
			s.serve(v1)
			s.read("a", events[0])
			s.serve(v2)
			s.wantOnlyAdvice()
			s.read("a", events[1])
			s.ensure("{kind: view, name: meters, topic: meter, with_state: true, columns: {n: state.n}}")
			s.serve(v2)
			s.wantOnlyAdvice()
			noError(s.t, s.db.RebuildView(s.t.Context(), "meters"))
			s.serve(v2)
			s.wantOnlyAdvice()
			s.serve(changed)
			s.wantAudit("stale_snapshots")
		})
	}
	runMeterSite(t, "advice hides nothing", func(s *meterSite) {
		s.serve(v2)
		s.read("new", 2)
		s.serve(v1)
		s.read("old", 2)
		s.serve(v2)
		s.wantOnlyAdvice()
		s.serve(changed)
		s.wantAudit("stale_snapshots meter the snapshot at revision 2 of meter/new")
	})
}
