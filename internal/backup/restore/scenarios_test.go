package restore_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestParseTarget(t *testing.T) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]repository.Target{
		"latest": {}, "before-upgrade": {Point: "before-upgrade"}, "2026-03-01T12:00:00Z": {Time: noon},
		"2026-03-01T13:00:00+01:00": {Time: noon}, "2026-03-01T12:00:00.5Z": {Time: noon.Add(time.Second / 2)},
	} {
		if got, err := restore.ParseTarget(text); err != nil || got.Point != want.Point || !got.Time.Equal(want.Time) {
			t.Errorf("%s: got %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "2026-03-01", "2026-03-01T12:00:00", "2026-03-01 12:00:00Z", "-2h", "0001-01-01T00:00:00Z", "9999-01-01T00:00:00Z"} {
		if _, err := restore.ParseTarget(text); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%q: got %v, want invalid", text, err)
		}
	}
}

// TestBeforeDeletionAndRetention restores the instant before a topic is deleted and a retention policy is narrowed. All
// three fall in one round of the backup, together with the creation of a shard and a topic.
func TestBeforeDeletionAndRetention(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		ctx := w.t.Context()
		orders, logs := s.put("orders", "o", 15), s.put("logs", "l", 15)
		advanceTime(settleTime)
		_, err := s.AddShard(ctx, 1)
		w.must(err)
		_, err = s.CreateTopic(ctx, "audit", client.OnShards(2, 1))
		w.must(err)
		audit := [][]string{s.put("audit", "a", 1), s.put("audit", "b", 1), s.put("audit", "c", 1)}
		before := markTime()
		_, err = s.DeleteTopicWithEvents(ctx, "orders", false)
		w.must(err)
		s.apply("kind: topic\nname: logs\nkeep: {age: 1h}\n")
		s.put("later", "l", 1)
		s.finish()

		r, _ := w.restore(at(before))
		advanceTime(settleTime)
		r.wantStream("orders", "o", orders)
		r.wantStream("logs", "l", logs)
		for i, key := range []string{"a", "b", "c"} {
			r.wantStream("audit", key, audit[i])
		}
		if err := r.DeleteTopic(ctx, "audit"); err == nil {
			w.t.Error("a topic with events was deleted as if it were empty")
		}
		if _, err := r.Topic(ctx, "later"); err == nil {
			w.t.Error("a topic that was created later exists")
		}
		if _, err := r.Resource(ctx, "topic", "logs"); err == nil {
			w.t.Error("a retention policy that was applied later exists")
		}
	})
}

// TestDeletedTopicStaysDeleted checks that the events of a deleted topic, which are still in the files, do not bring it
// back.
func TestDeletedTopicStaysDeleted(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.put("orders", "o", 12)
		s.put("gone", "g", 1)
		_, err := s.DeleteTopicWithEvents(w.t.Context(), "gone", false)
		w.must(err)
		s.finish()
		r, _ := w.restore(restore.Request{})
		if _, err := r.Topic(w.t.Context(), "gone"); err == nil {
			w.t.Error("the deleted topic exists")
		}
	})
}

// TestTopicAfterLastCheckpoint restores a topic of which only a chunk was uploaded before the disaster.
func TestTopicAfterLastCheckpoint(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		w.store.Inject(func(_ memstore.Op, key string) memstore.Fault {
			if strings.Contains(key, "/checkpoints/") {
				return memstore.Fault{Err: memstore.ErrUnavailable}
			}
			return memstore.Fault{}
		})
		ids := s.put("fresh", "f", 2)
		s.finish()
		w.store.Inject(nil)
		d := newDisk()
		p, err := w.prepare(d, restore.Request{})
		w.must(err)
		result, err := p.Run(w.t.Context(), nil)
		if w.must(err); !slices.Equal(result.InferredTopics, []string{"fresh"}) {
			w.t.Errorf("inferred the topics %v", result.InferredTopics)
		}
		w.start(d, nil).wantStream("fresh", "f", ids)
	})
}

// TestOldStateIsNotExpired restores a state that its own retention policy would delete by now.
func TestOldStateIsNotExpired(t *testing.T) {
	testkit.Slow(t, "runs a node for minutes of virtual time")
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.apply("kind: topic\nname: logs\nkeep: {age: 1h}\n")
		ids := s.put("logs", "l", 30)
		s.finish()
		advanceTime(7 * 24 * time.Hour)
		r, _ := w.restore(restore.Request{})
		advanceTime(time.Minute)
		r.wantStream("logs", "l", ids)
	})
}

// TestPositionsAndCursors checks that positions beyond the cut are rejected even after their offsets have been reused,
// and that named cursors are restored.
func TestPositionsAndCursors(t *testing.T) {
	testkit.Slow(t, "runs a node for minutes of virtual time")
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		ctx := w.t.Context()
		position := func(s *server) string {
			s.put("orders", "o", 1)
			head, err := s.Head(ctx, "orders", "o")
			w.must(err)
			return head.Position
		}
		readFrom := func(s *server, position string) error {
			reader := s.Read(ctx, client.TopicScope("orders"), client.ReadOptions{From: "pos:" + position})
			defer reader.Close()
			_, err := reader.Next()
			return err
		}
		kept := position(s)
		_, err := s.SetCursor(ctx, "reader", kept)
		w.must(err)
		advanceTime(70 * time.Second) // cursors are uploaded once a minute
		cut := markTime()
		lost := position(s)
		_, err = s.SetCursor(ctx, "reader", lost)
		w.must(err)
		advanceTime(70 * time.Second)
		s.finish()

		r, _ := w.restore(at(cut))
		r.put("orders", "o", 5)
		w.must(readFrom(r, kept))
		if refusal := (*client.Error)(nil); !errors.As(readFrom(r, lost), &refusal) || refusal.Code != client.CodeInvalid {
			w.t.Errorf("a read from a lost position returned %v", refusal)
		}
		if c, err := r.Cursor(ctx, "reader"); err != nil || c.Position != kept {
			w.t.Errorf("the cursor is at %q, want %q (%v)", c.Position, kept, err)
		}
	})
}

// TestAccessControlIsNewest restores a time before a token was revoked, a rule was deleted and access was enforced.
func TestAccessControlIsNewest(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		ctx := w.t.Context()
		createToken := func(s *server, name string) {
			_, err := s.CreateToken(ctx, name, 0)
			w.must(err)
		}
		wantTokens := func(s *server, want ...string) {
			w.t.Helper()
			tokens, err := s.Tokens(ctx)
			if w.must(err); !slices.EqualFunc(tokens, want, func(t client.IssuedToken, name string) bool { return t.Name == name }) {
				w.t.Fatalf("got the tokens %v, want %v", tokens, want)
			}
		}
		createToken(s, "leaked")
		s.apply("kind: access\nname: readers\nsubjects: [\"token:leaked\"]\nactions: [read]\ntopics: [orders]\n")
		s.put("orders", "o", 1)
		q := at(advanceTime(settleTime))
		advanceTime(settleTime)
		w.must(s.DeleteResource(ctx, "access", "readers"))
		_, _, err := s.RevokeToken(ctx, "leaked")
		w.must(err)
		createToken(s, "shop")
		_, err = s.EnableAccessControl(ctx, 0, true)
		w.must(err)
		s.finish()

		_, err = w.tryRestore(newDisk(), q)
		w.wantError(err, errs.Conflict, "access tokens: shop.")
		q.Recovery.Tokens = datadir.DropTokens
		r, _ := w.restore(q)
		wantTokens(r)
		r.stop()

		q.Recovery.Tokens = datadir.KeepTokens
		r, p := w.restore(q)
		wantTokens(r, "shop")
		if access, err := r.Access(ctx, 0); err != nil || !access.Closed {
			w.t.Errorf("access control is not enforced (%v)", err)
		}
		if _, err := r.Resource(ctx, "access", "readers"); err == nil {
			w.t.Error("the deleted rule exists")
		}

		// A revocation on the next timeline also applies to the old one.
		_, _, err = r.RevokeToken(ctx, "shop")
		w.must(err)
		w.must(r.ResumeBackup(ctx, "", false))
		r.finish()
		q.Timeline = p.Timeline
		r, _ = w.restore(q)
		wantTokens(r)
	})
}

// TestRevocationAfterDamage revokes a token on a later timeline, which then loses an earlier checkpoint.
func TestRevocationAfterDamage(t *testing.T) {
	testkit.Slow(t, "restores a node")
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		ctx := w.t.Context()
		_, err := s.CreateToken(ctx, "leaked", 0)
		w.must(err)
		s.finish()
		r, first := w.restore(restore.Request{Recovery: datadir.Recovery{Tokens: datadir.KeepTokens}})
		w.must(r.ResumeBackup(ctx, "", false))
		advanceTime(settleTime)
		r.put("orders", "o", 1)
		advanceTime(settleTime)
		lost := slices.Max(slices.DeleteFunc(w.store.Keys(), func(key string) bool {
			return !strings.Contains(key, "/checkpoints/") || strings.HasPrefix(key, first.Timeline)
		}))
		_, _, err = r.RevokeToken(ctx, "leaked")
		w.must(err)
		r.finish()
		w.store.Lose(lost)

		p, err := w.prepare(newDisk(), restore.Request{Timeline: first.Timeline})
		if w.must(err); len(p.Tokens) > 0 || p.DamagedCheckpoint != lost {
			w.t.Errorf("the plan has the tokens %v and the damaged checkpoint %q, want none and %s", p.Tokens, p.DamagedCheckpoint, lost)
		}
	})
}

// TestMissingTimelineObject checks that a restore does not fall back to an earlier timeline.
func TestMissingTimelineObject(t *testing.T) {
	testkit.Slow(t, "restores a node twice")
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.stop()
		r, first := w.restore(restore.Request{})
		w.must(r.ResumeBackup(w.t.Context(), "", false))
		advanceTime(settleTime)
		ids := r.put("orders", "o", 1)
		r.finish()
		second, err := w.prepare(newDisk(), restore.Request{})
		w.must(err)
		key := "timelines/" + second.Timeline
		w.store.Lose(key)

		_, err = w.prepare(newDisk(), restore.Request{})
		w.wantError(err, errs.Corrupt, key)
		p, err := w.prepare(newDisk(), restore.Request{Timeline: first.Timeline})
		if w.must(err); p.DamagedCheckpoint != key {
			w.t.Errorf("the plan warns about %q, want %s", p.DamagedCheckpoint, key)
		}
		w.must(w.store.Put(w.t.Context(), key, nil))
		_, err = w.prepare(newDisk(), restore.Request{})
		w.wantError(err, errs.Invalid, "--timeline")
		r, _ = w.restore(restore.Request{Timeline: second.Timeline})
		r.wantStream("orders", "o", ids)
	})
}

// TestTimeInAGap erases events while the store is unavailable.
func TestTimeInAGap(t *testing.T) {
	testkit.Slow(t, "runs a node for minutes of virtual time")
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		w.store.Inject(func(memstore.Op, string) memstore.Fault { return memstore.Fault{Err: memstore.ErrUnavailable} })
		s.put("people", "ann", 2)
		q := at(markTime())
		s.erase("people", "ann")
		advanceTime(30 * time.Second)
		w.store.Inject(nil)
		if problems := s.problemsAfter(90 * time.Second); len(problems) != 1 || problems[0].Code != health.BackupGap {
			w.t.Errorf("the problems are %+v", problems)
		}
		s.finish()
		_, err := w.prepare(newDisk(), q)
		w.wantError(err, errs.NotFound, "the last restorable time before it")
	})
}

// TestTimelines restores a cluster, continues its backup, and restores again.
func TestTimelines(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		ctx := w.t.Context()
		common := s.put("orders", "o", 12)
		s.put("people", "ann", 1)
		_, err := s.CreateRestorePoint(ctx, "", "fork")
		w.must(err)
		original := slices.Concat(common, s.put("orders", "o", 12))
		s.finish()

		r, first := w.restore(restore.Request{Target: repository.Target{Point: "fork"}})
		r.wantStream("orders", "o", common)
		w.must(r.ResumeBackup(ctx, "", false))
		restored := slices.Concat(common, r.put("orders", "o", 2))
		advanceTime(settleTime)
		r.erase("people", "ann")
		r.finish()

		r, p := w.restore(restore.Request{})
		if r.wantStream("orders", "o", restored); p.Timeline == first.Timeline || len(p.Erasures) > 0 || len(p.Superseded) != 1 || p.Superseded[0].ID != first.Timeline {
			w.t.Errorf("the plan for the second timeline is %+v", p)
		}
		r.stop()
		r, _ = w.restore(restore.Request{Timeline: first.Timeline})
		r.wantStream("orders", "o", original)
		r.wantStream("people", "ann", nil) // erased on the other timeline
		r.stop()

		_, err = w.prepare(newDisk(), restore.Request{Timeline: "unknown"})
		w.wantError(err, errs.NotFound, "timeline unknown")
		_, err = w.prepare(newDisk(), at(time.Now().Add(time.Hour)))
		w.wantError(err, errs.NotFound, "no timeline has this time")
	})
}

// TestConcurrentTimelines checks that a restore does not choose between a cluster and a concurrent copy of it.
func TestConcurrentTimelines(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		clone, p := w.restore(restore.Request{})
		w.must(clone.ResumeBackup(w.t.Context(), "", false))
		advanceTime(settleTime)
		ids := s.put("orders", "o", 1)
		clone.put("orders", "o", 1)
		both := markTime()
		advanceTime(settleTime)
		s.put("later", "l", 1) // the watermarks of an idle cluster advance only every few minutes
		clone.put("later", "l", 1)
		s.finish()
		clone.finish()
		for _, q := range []restore.Request{{}, at(both)} {
			_, err := w.prepare(newDisk(), q)
			w.wantError(err, errs.Invalid, "select one with --timeline")
			q.Timeline = p.Timeline
			r, _ := w.restore(q)
			r.wantStream("orders", "o", ids)
			r.stop()
		}
	})
}

// TestQuietCluster restores a time after the last write, and refuses times that the backup does not cover.
func TestQuietCluster(t *testing.T) {
	testkit.Slow(t, "runs a node for minutes of virtual time")
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		ids := s.put("orders", "o", 3)
		quiet := advanceTime(time.Minute)
		advanceTime(5 * time.Minute)
		s.finish()
		r, p := w.restore(at(quiet))
		if r.wantStream("orders", "o", ids); !p.Time.Equal(quiet) {
			w.t.Errorf("restored %v, want %v", p.Time, quiet)
		}
		for _, uncovered := range []time.Time{quiet.Add(-time.Hour), quiet.Add(time.Hour)} {
			_, err := w.prepare(newDisk(), at(uncovered))
			w.wantError(err, errs.NotFound, "")
		}
	})
}

// TestLaggingShard stops the backup of one shard for minutes before the disaster.
func TestLaggingShard(t *testing.T) {
	testkit.Slow(t, "runs a node for minutes of virtual time")
	withTestEnv(t, 2, func(w *testEnv, s *server) {
		_, err := s.CreateTopic(w.t.Context(), "audit", client.OnShards(2))
		w.must(err)
		early := s.put("orders", "o", 1)
		advanceTime(settleTime)
		w.store.Inject(func(_ memstore.Op, key string) memstore.Fault {
			if strings.Contains(key, "/log/0002") {
				return memstore.Fault{Err: memstore.ErrUnavailable}
			}
			return memstore.Fault{}
		})
		s.put("audit", "a", 1)
		advanceTime(90 * time.Second)
		late := s.put("orders", "o", 1)
		advanceTime(settleTime) // while a shard fails, rounds are as far apart as finish waits
		s.finish()
		w.store.Inject(nil)

		p, err := w.tryRestore(newDisk(), restore.Request{})
		w.wantError(err, errs.Conflict, "--each-shard-latest")
		if first := p.Shards[0]; p.ShardLag < time.Minute || first.BackedUpOffset <= first.LastOffset {
			w.t.Errorf("the plan does not show the loss: %+v", p)
		}
		r, _ := w.restore(restore.Request{AcceptShardLag: true})
		r.wantStream("orders", "o", early)
		r, _ = w.restore(restore.Request{Target: repository.Target{EachShardLatest: true}})
		r.wantStream("orders", "o", slices.Concat(early, late))
	})
}

// TestClockJump restores a time after the clock was briefly ahead, which recorded times still are.
func TestClockJump(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.clock.ahead.Store(int64(50 * time.Second))
		ids := s.put("orders", "o", 1)
		s.clock.ahead.Store(0)
		ids = append(ids, s.put("orders", "o", 2)...)
		cut := advanceTime(settleTime)
		advanceTime(settleTime)
		s.put("orders", "o", 1)
		s.finish()
		r, p := w.restore(at(cut))
		if r.wantStream("orders", "o", ids); !p.Shards[0].ClockAhead {
			w.t.Error("the plan does not report the clock")
		}
	})
}

// TestErasuresAreRepeated checks which erasures a restore repeats, and that the files are rewritten.
func TestErasuresAreRepeated(t *testing.T) {
	testkit.Slow(t, "runs a node for minutes of virtual time")
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		ctx := w.t.Context()
		s.put("people", "returned", 1)
		advanceTime(settleTime)
		s.erase("people", "returned")
		returned, deleted, mistaken := s.put("people", "returned", 1), s.put("people", "deleted", 1), s.put("people", "mistaken", 1)
		s.put("people", "ann", 2)
		advanceTime(settleTime)
		q := at(markTime())
		_, err := s.DeleteStream(ctx, "people", "deleted", false)
		w.must(err)
		_, err = s.Erase(ctx, "people", []string{"ann"}, client.EraseOptions{})
		w.must(err)
		q.SkipErasuresAfter = markTime()
		s.erase("people", "mistaken")
		s.finish()

		r, p := w.restore(q)
		if len(p.Erasures) != 1 || p.Erasures[0].Key != "ann" || p.SkippedErasures != 1 {
			w.t.Errorf("the plan repeats %+v and skips %d", p.Erasures, p.SkippedErasures)
		}
		r.wantStream("people", "ann", nil)
		r.wantStream("people", "returned", returned)
		r.wantStream("people", "deleted", deleted)
		r.wantStream("people", "mistaken", mistaken)
		advanceTime(time.Minute)
		var states []string
		for e, err := range r.Erasures(ctx, "people", "ann") {
			w.must(err)
			states = append(states, e.State)
		}
		if !slices.Equal(states, []string{"erased"}) {
			w.t.Errorf("the receipt has the state %v", states)
		}
	})
}

// TestBlockedErasures restores a time at which an erased event is the last of its stream, and another is needed by its
// entity. A third is covered by a snapshot.
func TestBlockedErasures(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.apply("kind: topic\nname: accounts\nkeep: {state: account/1}\n")
		snapshot := func(key string) string {
			e := w.newEvent()
			_, err := s.Append(w.t.Context(), client.Append{
				Topic: "accounts", Key: key, Events: []client.Event{e}, States: []client.EntityState{{Type: "account", Version: 1, Data: []byte("{}")}},
			})
			w.must(err)
			return e.ID
		}
		last := s.put("people", "ann", 2)
		needed := slices.Concat([]string{snapshot("needed")}, s.put("accounts", "needed", 2))
		covered := append(s.put("accounts", "covered", 1), snapshot("covered"))
		s.put("people", "filler", 12) // the events above are in a sealed segment
		advanceTime(settleTime)
		q := at(markTime())
		s.put("people", "ann", 1)
		snapshot("needed")
		advanceTime(settleTime)
		s.erase("people", "ann", last[1])
		s.erase("accounts", "needed", needed[1])
		s.erase("accounts", "covered", covered[0])
		s.finish()

		d := newDisk()
		p, err := w.tryRestore(d, q)
		w.wantError(err, errs.Conflict, "--erase-blocked-streams")
		var reasons []string
		for _, e := range p.Erasures {
			reasons = append(reasons, e.Key+": "+e.Blocked)
		}
		slices.Sort(reasons)
		if want := []string{"ann: it is the last event of its stream", "covered: ", "needed: its entity has no later snapshot"}; !slices.Equal(reasons, want) {
			w.t.Errorf("the plan lists %q, want %q", reasons, want)
		}
		if _, err := d.Stat(dataDir); err == nil {
			w.t.Error("the directory was created")
		}

		q.KeepBlockedEvents = true
		r, _ := w.restore(q)
		r.wantStream("people", "ann", last)
		r.wantStream("accounts", "needed", needed)
		r.wantStream("accounts", "covered", covered[1:])
		q.KeepBlockedEvents, q.EraseBlockedStreams = false, true
		r, _ = w.restore(q)
		r.wantStream("people", "ann", nil)
		r.wantStream("accounts", "needed", nil)
		r.wantStream("accounts", "covered", covered[1:])
	})
}

// TestErasureBeforeFirstSnapshot restores a time at which a stream of a topic with keep.state has no snapshot yet. The
// node would refuse to erase its event, and could then not start.
func TestErasureBeforeFirstSnapshot(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.apply("kind: topic\nname: accounts\nkeep: {state: account/1}\n")
		ids := s.put("accounts", "ann", 2)
		q := at(advanceTime(settleTime))
		advanceTime(settleTime)
		_, err := s.Append(w.t.Context(), client.Append{
			Topic: "accounts", Key: "ann", Events: []client.Event{w.newEvent()}, States: []client.EntityState{{Type: "account", Version: 1, Data: []byte("{}")}},
		})
		w.must(err)
		s.erase("accounts", "ann", ids[0])
		s.finish()

		q.EraseBlockedStreams = true
		r, _ := w.restore(q)
		r.wantStream("accounts", "ann", nil)
	})
}

// TestErasedStreamOfSource checks that the plan names a source that may ingest an erased stream again.
func TestErasedStreamOfSource(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.put("people", "ann", 1)
		s.put("notes", "ann", 1)
		_, _, err := s.node.Internals().Host.Meta().ApplyResources(w.t.Context(), resource.ChangeSet{Items: []resource.Item{{
			Kind: resource.KindSource, Name: "crm", Paused: true, // so that it never connects
			Spec: []byte(`{"topic":"people","postgres":{"url":{"secret":"crm"},"tables":["public.people"]}}`),
		}}})
		w.must(err)
		q := at(advanceTime(settleTime))
		advanceTime(settleTime)
		s.erase("people", "ann")
		s.erase("notes", "ann")
		s.finish()
		p, err := w.prepare(newDisk(), q)
		if w.must(err); len(p.Erasures) != 2 || p.Erasures[0].Source != "" || p.Erasures[1].Source != "crm" {
			w.t.Errorf("the plan lists %+v", p.Erasures)
		}
	})
}

// TestOlderForksAreClamped checks that no earlier history extends beyond the restored log.
func TestOlderForksAreClamped(t *testing.T) {
	state := `{"index":5,"topics":{},"shards":{"1":{"number":1,"history":9,"forks":[{"history":7,"offset":10},{"history":8,"offset":50}]}}}`
	restored, err := meta.NewRestoredState(meta.BackupStates{Before: []byte(state)})
	if err != nil {
		t.Fatal(err)
	}
	d := newDisk()
	if _, err := restored.Write(d.FS, dataDir, 42, map[uint32]meta.RestoredLog{1: {History: 9, LastOffset: 30}}, time.Now()); err != nil {
		t.Fatal(err)
	}
	if _, shards := meta.ReadTopology(d.FS, dataDir); !slices.Equal(shards[0].Forks, []meta.Fork{{History: 7, Offset: 10}, {History: 8, Offset: 30}}) {
		t.Errorf("the forks are %+v", shards[0].Forks)
	}
}

// TestThreeNodes restores one node of a cluster under the name and address of an old one, and lets two more join.
func TestThreeNodes(t *testing.T) {
	testkit.Slow(t, "starts two clusters")
	testcluster.Run(t, func(t *testing.T) {
		w := &testEnv{t: t, store: memstore.New(nil)}
		member := func(i int) func(*node.Config) {
			return func(c *node.Config) {
				c.Cluster.NodeID, c.Cluster.PeerListen = fmt.Sprint("n", i), fmt.Sprint("127.0.0.1:", 7089+i)
				if i > 1 {
					c.Cluster.Join = "127.0.0.1:7090"
				}
			}
		}
		grow := func(first disk) []*server {
			all := []*server{w.start(first, member(1)), w.start(newDisk(), member(2)), w.start(newDisk(), member(3))}
			advanceTime(30 * time.Second)
			return all
		}
		old := grow(newDisk())
		_, err := old[0].AddShard(t.Context(), 3)
		w.must(err)
		old[0].apply("kind: topic\nname: audit\nshards: [2]\n---\n" + backupYAML)
		orders, audit := old[0].put("orders", "o", 70), old[0].put("audit", "a", 3)
		advanceTime(2 * settleTime)
		d := newDisk()
		p, err := w.prepare(d, restore.Request{})
		w.must(err)
		_, err = p.Run(t.Context(), nil)
		w.must(err)
		for _, s := range old {
			s.stop()
		}

		restored := grow(d)
		restored[0].node.Crash()
		survivor := restored[1]
		survivor.wantStream("orders", "o", slices.Concat(orders, survivor.put("orders", "o", 12)))
		survivor.wantStream("audit", "a", slices.Concat(audit, survivor.put("audit", "a", 12)))
	})
}

// TestDirectoryMustBeEmpty checks that a restore leaves a data directory and an unrelated directory alone.
func TestDirectoryMustBeEmpty(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.stop()
		restored, unrelated := newDisk(), newDisk()
		_, err := w.tryRestore(restored, restore.Request{})
		w.must(err)
		w.must(unrelated.MkdirAll(dataDir + "/photos"))
		for _, d := range []disk{restored, unrelated} {
			_, err = w.prepare(d, restore.Request{})
			w.wantError(err, errs.Exists, "not empty")
		}
	})
}
