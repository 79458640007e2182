package restore_test

import (
	"bytes"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// rarely makes the interval of the backup longer than any test.
func (s *server) rarely() {
	s.apply(strings.Replace(backupYAML, "every: 1s", "every: 1h", 1))
	advanceTime(settleTime)
}

// problemsAfter returns the node's problems after a while.
func (s *server) problemsAfter(d time.Duration) []health.Problem {
	advanceTime(d)
	return s.node.Internals().Health.Problems()
}

func (w *testEnv) failStore(fault memstore.Fault) {
	w.store.Inject(func(memstore.Op, string) memstore.Fault { return fault })
}

func TestShutdownUploadsEverything(t *testing.T) {
	withTestEnv(t, 2, func(w *testEnv, s *server) {
		_, err := s.CreateTopic(w.t.Context(), "audit", client.OnShards(2))
		w.must(err)
		s.rarely()
		orders, audit := s.put("orders", "o", 12), s.put("audit", "a", 1)
		s.stop()
		if log := s.node.Log(); strings.Contains(log, "failed to upload") {
			w.t.Errorf("the node logged %s", log)
		}
		r, _ := w.restore(restore.Request{})
		r.wantStream("orders", "o", orders)
		r.wantStream("audit", "a", audit)
	})
}

func TestShutdownReportsFailedUpload(t *testing.T) {
	for name, fault := range map[string]memstore.Fault{"refuses": {Err: memstore.ErrUnavailable}, "hangs": {Delay: time.Hour}} {
		t.Run(name, func(t *testing.T) {
			withTestEnv(t, 1, func(w *testEnv, s *server) {
				w.failStore(fault)
				s.put("orders", "o", 1)
				began := time.Now()
				s.stop()
				if log := s.node.Log(); !strings.Contains(log, "failed to upload the last writes") || time.Since(began) > 15*time.Second {
					w.t.Errorf("the node stopped after %s and logged %s", time.Since(began), log)
				}
			})
		})
	}
}

// TestDeletionsLeaveNoGap rewrites segments long before the next round of the backup is due.
func TestDeletionsLeaveNoGap(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.rarely()
		s.put("people", "ann", 2)
		kept := s.put("people", "bo", 12)
		before := markTime()
		s.erase("people", "ann")
		advanceTime(2 * settleTime)
		s.put("logs", "l", 25)
		_, err := s.DeleteTopicWithEvents(w.t.Context(), "logs", false)
		w.must(err)
		advanceTime(2 * settleTime)
		if log := s.node.Log(); !strings.Contains(log, "compacted segment") {
			w.t.Fatalf("no segment was rewritten: %s", log)
		}
		_, err = s.CreateRestorePoint(w.t.Context(), "", "after")
		w.must(err)
		if problems := s.problemsAfter(70 * time.Second); s.backupStatus().Gaps > 0 || len(problems) > 0 {
			w.t.Errorf("the status is %+v, and the problems are %+v", s.backupStatus(), problems)
		}
		s.stop()
		r, _ := w.restore(at(before))
		r.wantStream("people", "bo", kept)
		r.wantStream("people", "ann", nil)
	})
}

// TestResourcesOfATime changes resources during an outage, so that one checkpoint has all changes.
func TestResourcesOfATime(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		ctx := w.t.Context()
		const schema = "{kind: schema, name: placed, topic: orders, type: Happened, mode: enforce, versions: {0: {json: {type: object, required: [total]}}}}"
		s.apply("{kind: topic, name: orders, keep: {age: 7d}}\n---\n{kind: topic, name: old}")
		advanceTime(settleTime)
		w.failStore(memstore.Fault{Err: memstore.ErrUnavailable})
		w.must(s.DeleteResource(ctx, "topic", "old"))
		uncertain := markTime()
		s.apply("{kind: topic, name: orders, keep: {age: 700d}}\n---\n" + schema)
		_, err := s.CreateTopic(ctx, "empty")
		w.must(err)
		between := markTime()
		s.apply("{kind: topic, name: orders, keep: {age: 1d}}\n---\n{kind: topic, name: later}\n---\n{kind: topic, name: old}")
		w.store.Inject(nil)
		advanceTime(settleTime)
		s.finish()

		if p, err := w.prepare(newDisk(), at(uncertain)); err != nil || p.ResourcesTime.IsZero() || !p.ResourcesTime.Before(uncertain) {
			w.t.Errorf("the plan for a time next to a deletion is %+v (%v)", p, err)
		}
		r, p := w.restore(at(between))
		if topic, err := r.Resource(ctx, "topic", "orders"); err != nil || !bytes.Contains(topic.Spec, []byte("700d")) || !p.ResourcesTime.IsZero() {
			w.t.Errorf("the topic is %s (%v), and the plan has the resources of %v", topic.Spec, err, p.ResourcesTime)
		}
		if _, err := r.Append(ctx, client.Append{Topic: "orders", Key: "o", Events: []client.Event{w.newEvent()}}); err == nil {
			w.t.Error("the schema is not enforced")
		}
		_, err = r.Topic(ctx, "empty")
		w.must(err)
		for _, name := range []string{"old", "later"} {
			if _, err := r.Resource(ctx, "topic", name); err == nil {
				w.t.Errorf("the resource %s exists", name)
			}
		}
	})
}

// TestDeletedResourceIsUploadedAtOnce checks the one kind of change whose time only a checkpoint records.
func TestDeletedResourceIsUploadedAtOnce(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.apply("{kind: topic, name: old}")
		s.rarely()
		w.must(s.DeleteResource(w.t.Context(), "topic", "old"))
		after := advanceTime(settleTime)
		advanceTime(settleTime)
		s.stop()
		r, p := w.restore(at(after))
		if _, err := r.Resource(w.t.Context(), "topic", "old"); err == nil || !p.ResourcesTime.IsZero() {
			w.t.Errorf("the resource exists, or the plan has the resources of %v", p.ResourcesTime)
		}
	})
}

func TestDownloadsAreRetried(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		ids := s.put("orders", "o", 25)
		s.finish()
		var mu sync.Mutex
		attempts := map[string]int{}
		w.store.Inject(func(op memstore.Op, key string) memstore.Fault {
			mu.Lock()
			defer mu.Unlock()
			attempts[string(op)+key]++
			return memstore.Fault{LoseResponse: attempts[string(op)+key]%3 > 0}
		})
		d := newDisk()
		_, err := w.tryRestore(d, restore.Request{})
		w.must(err)
		w.store.Inject(nil)
		w.start(d, nil).wantStream("orders", "o", ids)
	})
}

// TestVerifyRepairsKeyAndDescriptor damages the objects that a restore needs first.
func TestVerifyRepairsKeyAndDescriptor(t *testing.T) {
	testkit.Slow(t, "derives keys with scrypt")
	testcluster.Run(t, func(t *testing.T) {
		w := &testEnv{t: t, store: memstore.New(nil), key: secretValue("key")}
		s := w.start(newDisk(), nil)
		s.apply(encryptedYAML("key"))
		advanceTime(2 * settleTime)
		for _, prefix := range []string{"keys/", "repository.json"} {
			for _, damage := range []func(string){w.store.Corrupt, w.store.Lose} {
				for _, key := range w.store.Keys() {
					if strings.HasPrefix(key, prefix) {
						damage(key)
					}
				}
				v, err := s.VerifyBackup(t.Context(), "", nil)
				if w.must(err); len(v.Damaged) != 1 || v.Damaged[0].Key != prefix {
					t.Fatalf("after damage to %s, the verification found %+v", prefix, v.Damaged)
				}
				_, err = w.prepare(newDisk(), restore.Request{})
				w.must(err)
			}
		}
	})
}

// TestVerifyPassesAfterRepair loses all chunks, and then their replacements too.
func TestVerifyPassesAfterRepair(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		ids := s.put("orders", "o", 2)
		advanceTime(settleTime)
		for range 2 {
			w.lose("/log/")
			for _, damaged := range []bool{true, false, false} {
				v, err := s.VerifyBackup(w.t.Context(), "", nil)
				if w.must(err); len(v.Damaged) > 0 != damaged {
					w.t.Fatalf("the verification found %+v, want damage: %t", v.Damaged, damaged)
				}
				advanceTime(settleTime)
			}
		}
		r, _ := w.restore(restore.Request{})
		r.wantStream("orders", "o", ids)
	})
}

// TestVerifyNeedsARestorableState verifies a backup whose objects are intact, but whose first upload is incomplete.
func TestVerifyNeedsARestorableState(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		w := &testEnv{t: t, store: memstore.New(nil)}
		s := w.start(newDisk(), nil)
		s.put("orders", "o", 25)
		w.store.Inject(func(op memstore.Op, key string) memstore.Fault {
			if op == memstore.Put && strings.Contains(key, "/segments/") {
				return memstore.Fault{Delay: time.Hour}
			}
			return memstore.Fault{}
		})
		s.apply(backupYAML)
		advanceTime(settleTime)
		if _, err := s.VerifyBackup(t.Context(), "", nil); err == nil || !strings.Contains(err.Error(), "cannot be restored") {
			t.Errorf("the verification returned %v", err)
		}
		_, err := w.prepare(newDisk(), restore.Request{})
		w.wantError(err, errs.Corrupt, "")
	})
}
