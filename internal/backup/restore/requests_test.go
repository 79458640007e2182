package restore_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/retention/ownership"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	ownershipYAML = `{kind: ownership, name: customer, topics: [
  {topic: orders, owners: [data.by]}, {topic: reviews, owners: [data.by]}, {topic: users, owners: [key]}]}`
	sourceYAML = "{kind: source, name: copies, topic: copies, events: {topic: orders}}"
)

// withOwners is like withTestEnv, with an ownership and a topic that is derived from orders.
func withOwners(t *testing.T, test func(w *testEnv, original *server)) {
	t.Helper()
	withTestEnv(t, 2, func(w *testEnv, s *server) {
		s.declareOwners(2)
		test(w, s)
	})
}

// declareOwners creates the owned topics on a shard, and applies the ownership and the source.
func (s *server) declareOwners(shard uint32) {
	for _, topic := range []string{"orders", "reviews", "users"} {
		_, err := s.CreateTopic(s.w.t.Context(), topic, client.OnShards(shard))
		s.w.must(err)
	}
	s.apply(ownershipYAML)
	s.apply(sourceYAML)
	advanceTime(settleTime)
}

// putBy appends an event whose field "by" has a value, and returns its ID.
func (s *server) putBy(topic, key string, by any) []string {
	s.w.t.Helper()
	e := s.w.newEvent()
	e.Data = fmt.Appendf(nil, `{"by":%#v}`, by)
	_, err := s.Append(s.w.t.Context(), client.Append{Topic: topic, Key: key, Events: []client.Event{e}})
	s.w.must(err)
	advanceTime(time.Second)
	return []string{e.ID}
}

func (s *server) deleteStream(topic, key string) {
	s.w.t.Helper()
	_, err := s.DeleteStream(s.w.t.Context(), topic, key, false)
	s.w.must(err)
	advanceTime(time.Second)
}

func (s *server) recreateTopic(topic string) {
	s.w.t.Helper()
	_, err := s.DeleteTopicWithEvents(s.w.t.Context(), topic, false)
	s.w.must(err)
	advanceTime(settleTime)
	_, err = s.CreateTopic(s.w.t.Context(), topic)
	s.w.must(err)
}

// eraseLater erases a stream with the default deadline.
func (s *server) eraseLater(topic, key string) client.Erasure {
	s.w.t.Helper()
	all, err := s.Erase(s.w.t.Context(), topic, []string{key}, client.EraseOptions{})
	s.w.must(err)
	advanceTime(time.Second)
	return all[0]
}

func (s *server) eraseOwner(owner string) client.OwnerErasure {
	s.w.t.Helper()
	receipt, err := s.EraseOwner(s.w.t.Context(), "customer", owner, client.EraseOwnerOptions{Now: true})
	s.w.must(err)
	advanceTime(settleTime)
	return receipt
}

// ownerReceipt returns an owner's receipt once the files have been rewritten.
func (s *server) ownerReceipt(owner string) client.OwnerErasure {
	s.w.t.Helper()
	advanceTime(4 * settleTime)
	receipt, err := s.OwnerErasure(s.w.t.Context(), "customer", owner)
	s.w.must(err)
	return receipt
}

func (s *server) wantCopies(key string, want int) {
	s.w.t.Helper()
	if got := s.read(client.StreamScope("copies", key))[key]; len(got) != want {
		s.w.t.Fatalf("copies/%s has the events %v, want %d", key, got, want)
	}
}

func TestDeletionsAreUndoneDespiteTheirDeadlines(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		bob := s.putBy("orders", "bob", "bob")
		s.putBy("orders", "deleted", "ann")
		s.putBy("orders", "found", "ann")
		s.putBy("users", "ann", "")
		before := markTime()
		s.deleteStream("orders", "bob")
		s.deleteStream("orders", "deleted")
		original := s.eraseOwner("ann")
		s.finish()

		r, p := w.restore(at(before))
		r.wantStream("orders", "bob", bob)
		r.wantCopies("bob", 1)
		for _, key := range []string{"deleted", "found"} {
			r.wantStream("orders", key, nil)
			r.wantCopies(key, 0)
		}
		var causes []string
		for _, e := range slices.Concat(p.Erasures, p.OmittedErasures) {
			causes = append(causes, e.Key+":"+string(e.Cause))
		}
		const want = "found:owner ann:named bob:copy deleted:copy found:copy bob:deletion deleted:deletion"
		if got := strings.Join(causes, " "); got != want || len(p.Erasures) != 2 {
			w.t.Errorf("the plan lists %s and repeats %d, want %s and 2", got, len(p.Erasures), want)
		}
		if known := p.KnownRequests[0]; known.OwnersMissing || known.Until.Before(original.Requested) {
			w.t.Errorf("the known requests are %+v, want all until after %v", known, original.Requested)
		}
		got := r.ownerReceipt("ann")
		if got.State != "erased" || !got.Requested.Equal(original.Requested) || got.Topics[0].Streams != 2 {
			w.t.Errorf("the receipt is %+v, want two erased orders, requested at %v", got, original.Requested)
		}
		for e, err := range r.Erasures(w.t.Context(), "orders", "found") {
			if err != nil || !e.Requested.Equal(p.Erasures[0].Requested) {
				w.t.Errorf("the receipt is %+v, %v; want the original time %v", e, err, p.Erasures[0].Requested)
			}
		}
	})
}

func TestOwnerDoesNotCoverEarlierUserOfKey(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		bob := s.putBy("reviews", "reused", "bob")
		s.putBy("reviews", "lost", "ann")
		s.putBy("orders", "claimed", "")
		before := markTime()
		s.recreateTopic("reviews")
		s.putBy("reviews", "reused", "ann")
		s.putBy("orders", "claimed", "ann")
		s.eraseOwner("ann")
		s.finish()

		r, p := w.restore(at(before))
		r.wantStream("reviews", "reused", bob)
		r.wantStream("reviews", "lost", nil)
		r.wantStream("orders", "claimed", nil)
		if len(p.Erasures) != 1 {
			w.t.Errorf("the plan repeats %+v, want only orders/claimed", p.Erasures)
		}
	})
}

func TestOwnerOfSuccessorDoesNotCoverLaterUserOfKey(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		s.putBy("orders", "reused", "ann")
		early := markTime()
		s.deleteStream("orders", "reused")
		bob := s.putBy("orders", "reused", "bob")
		s.finish()
		successor, first := w.restore(at(early))
		successor.resumeAll()
		successor.eraseOwner("ann")
		successor.finish()

		r, _ := w.restore(restore.Request{Timeline: first.Timeline})
		r.wantStream("orders", "reused", bob)
		r.wantCopies("reused", 1)
	})
}

// resumeAll resumes the backup and the source after a restore.
func (s *server) resumeAll() {
	s.w.t.Helper()
	s.w.must(s.ResumeBackup(s.w.t.Context(), "", false))
	s.w.must(s.ResumeSource(s.w.t.Context(), "copies", false))
	advanceTime(settleTime)
}

func TestDeletionAfterErasureIsUndone(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		s.putBy("orders", "reused", "ann")
		s.eraseLater("orders", "reused")
		bob := s.putBy("orders", "reused", "bob")
		before := markTime()
		s.deleteStream("orders", "reused")
		s.finish()

		r, _ := w.restore(at(before))
		r.wantStream("orders", "reused", bob)
		r.wantCopies("reused", 1)
	})
}

func TestRequestAfterDeletionIsRecorded(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		s.putBy("orders", "a", "bob")
		kept := s.putBy("orders", "b", "bob")
		before := markTime()
		s.deleteStream("orders", "a")
		s.deleteStream("orders", "b")
		s.eraseOwner("ann") // sets deadlines for the deletions
		for _, e := range []client.Erasure{s.eraseLater("orders", "a"), s.eraseLater("copies", "b")} {
			if !e.Before {
				w.t.Errorf("the response is %+v, want it to report the earlier removal", e)
			}
		}
		s.finish()

		r, _ := w.restore(at(before))
		r.wantStream("orders", "a", nil)
		r.wantStream("orders", "b", kept)
		r.wantCopies("b", 0)
	})
}

func TestCopyOfLaggingSource(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		s.apply("{kind: source, name: indirect, topic: indirect, events: {topic: copies}}")
		s.putBy("orders", "a", "ann")
		w.must(s.PauseSource(w.t.Context(), "copies", false))
		s.erase("orders", "a")
		advanceTime(settleTime)
		lagging := markTime()
		s.wantCopies("a", 1)
		w.must(s.ResumeSource(w.t.Context(), "copies", false))
		advanceTime(settleTime)
		s.putBy("orders", "a", "bob")
		s.finish()

		r, p := w.restore(at(lagging))
		r.wantCopies("a", 0)
		r.wantStream("indirect", "a", nil)
		if len(p.Erasures) != 1 || p.Erasures[0].Cause != event.CauseCopy {
			w.t.Errorf("the plan repeats %+v, want one copy", p.Erasures)
		}
		r.resumeAll() // propagates the same tombstone on another timeline
		r.finish()
		r, _ = w.restore(restore.Request{Timeline: p.Timeline})
		r.wantCopies("a", 1)
	})
}

// TestReplacedRequestIsShipped pauses the backup until the records of two requests have left the log.
func TestReplacedRequestIsShipped(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	testcluster.Run(t, func(t *testing.T) {
		w := &testEnv{t: t, store: memstore.New(nil)}
		s := w.start(newDisk(), func(c *node.Config) { c.Limits.IDWindow = time.Minute })
		s.apply(backupYAML)
		s.declareOwners(1)
		s.putBy("reviews", "a", "cy")
		s.putBy("orders", "b", "cy")
		before := markTime()
		s.putBy("reviews", "filler", "") // the gap in the backup begins after these
		s.putBy("orders", "filler", "")
		advanceTime(settleTime)
		w.must(s.PauseBackup(w.t.Context(), ""))
		s.erase("reviews", "a")
		s.putBy("reviews", "a", "ann")
		s.eraseOwner("ann")
		s.putBy("reviews", "a", "bob")
		s.deleteStream("reviews", "a")
		s.erase("copies", "b")
		s.deleteStream("orders", "b")
		for _, topic := range []string{"orders", "reviews", "copies"} {
			policy := client.Declarations{Text: []byte("{kind: topic, name: " + topic + ", keep: {age: 1m}}")}
			_, _, err := s.Apply(w.t.Context(), []client.Declarations{policy}, client.Immediately())
			w.must(err)
		}
		for range 4 {
			s.put("reviews", "filler", 15)
			s.put("orders", "filler", 15)
			advanceTime(2 * time.Minute)
		}
		w.must(s.ResumeBackup(w.t.Context(), "", false))
		s.finish()

		r, _ := w.restore(at(before))
		r.wantStream("reviews", "a", nil)
		r.wantCopies("b", 0)
	})
}

func TestOptionsCoverOwners(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		early := s.putBy("orders", "early", "ann")
		advanceTime(settleTime)
		original := s.backupStatus().Timeline
		staging, copied := w.resumed(original)
		staging.deleteStream("orders", "early")
		before := markTime()
		staging.eraseOwner("ann")
		staging.finish()
		returned := s.putBy("orders", "returned", "ann")
		account := s.putBy("users", "ann", "")
		w.must(s.DeleteBackupTimeline(w.t.Context(), "", copied))
		s.finish()

		q := restore.Request{Timeline: original}
		ignored := []restore.OtherTimeline{{ID: copied, OmittedErasures: 1}}
		if p := w.wantErasures(q); len(p.Owners) != 0 || !slices.Equal(p.OtherTimelines, ignored) {
			w.t.Errorf("the plan is %+v, want it to count the copy's request as omitted", p)
		}
		q.IncludeTimelines = []string{copied}
		r, _ := w.restore(q)
		r.wantStream("orders", "early", nil)
		r.wantStream("orders", "returned", returned)
		r.wantStream("users", "ann", account)
		q.SkipErasuresAfter = before
		r, p := w.restore(q)
		r.wantStream("orders", "early", early)
		if p.SkippedOwners != 1 {
			w.t.Errorf("the plan skips %d owners, want 1", p.SkippedOwners)
		}
	})
}

func TestRequestKeepsItsExpressions(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.putBy("orders", "a", "ann")
		withoutOwnership := markTime()
		advanceTime(settleTime)
		s.apply(strings.ReplaceAll(ownershipYAML, "data.by", "data.buy"))
		advanceTime(settleTime)
		misspelled := markTime()
		s.deleteStream("orders", "a")
		s.eraseOwner("ann")
		s.apply(ownershipYAML)
		s.eraseOwner("ann")
		s.finish()

		for when, firstDiffers := range map[time.Time]bool{withoutOwnership: true, misspelled: false} {
			r, p := w.restore(at(when))
			r.wantStream("orders", "a", nil)
			if len(p.Owners) != 2 || p.Owners[0].OwnershipDiffers != firstDiffers || !p.Owners[1].OwnershipDiffers {
				w.t.Errorf("the plan has the owners %+v, want differences of %t and true", p.Owners, firstDiffers)
			}
			if warnings := fmt.Sprint(r.ownerReceipt("ann").Warnings); !strings.Contains(warnings, "missing or differs") {
				w.t.Errorf("the receipt has the warnings %s, want one about the restored ownership", warnings)
			}
		}
	})
}

// refusingEraser implements testEnv.refusesOwners.
type refusingEraser struct {
	ownership.Eraser
	w *testEnv
}

func (e refusingEraser) Erase(ctx context.Context, q *gestav1.EraseRequest) (*gestav1.EraseResponse, error) {
	if e.w.refusesOwners.Load() {
		return nil, errs.New(errs.Unsupported, "refused by the test")
	}
	return e.Eraser.Erase(ctx, q)
}

func TestUnfinishedRequestEndsBeforeStart(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		s.putBy("orders", "a", "ann")
		before := markTime()
		w.refusesOwners.Store(true)
		s.eraseOwner("ann")
		s.finish()

		r, p := w.restore(restore.Request{})
		if receipt := r.ownerReceipt("ann"); len(p.Owners) != 1 || !receipt.MustRepeat {
			w.t.Errorf("got the owners %+v and the receipt %+v, want one with must_repeat", p.Owners, receipt)
		}
		w.refusesOwners.Store(false)
		r, _ = w.restore(restore.Request{SkipErasuresAfter: before}) // leaves only the restored log's own record
		r.wantStream("orders", "a", nil)
		r.wantCopies("a", 0)
	})
}

// TestWaitingRequestCoversOnlyRestoredEvents hides the requests from the first start, as if release 0.5 had made it.
func TestWaitingRequestCoversOnlyRestoredEvents(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		s.putBy("orders", "old", "ann")
		before := markTime()
		w.refusesOwners.Store(true)
		s.eraseOwner("ann")
		s.finish()
		w.refusesOwners.Store(false)
		d := newDisk()
		_, err := w.tryRestore(d, at(before))
		w.must(err)

		requests := filepath.Join(dataDir, datadir.RestoredOwnersName)
		w.must(d.Rename(requests, requests+".hidden"))
		r := w.start(d, nil)
		order := r.putBy("orders", "new", "ann")
		account := r.putBy("users", "ann", "")
		r.stop()
		w.must(d.Rename(requests+".hidden", requests))

		r = w.start(d, nil)
		r.wantStream("orders", "old", nil)
		r.wantStream("orders", "new", order)
		r.wantStream("users", "ann", account)
	})
}

// TestManyOwners ships more requests than one report holds.
func TestManyOwners(t *testing.T) {
	testkit.Slow(t, "erases many owners")
	const owners = 270
	withOwners(t, func(w *testEnv, s *server) {
		for _, n := range []int{0, owners - 1} {
			s.putBy("reviews", fmt.Sprint(n), n)
		}
		kept := s.putBy("reviews", "kept", owners)
		before := markTime()
		s.recreateTopic("reviews")
		w.must(s.PauseBackup(w.t.Context(), ""))
		for n := range owners {
			_, err := s.EraseOwner(w.t.Context(), "customer", fmt.Sprint(n), client.EraseOwnerOptions{})
			w.must(err)
		}
		w.must(s.ResumeBackup(w.t.Context(), "", false))
		s.finish()

		r, p := w.restore(at(before))
		if len(p.Owners) != owners || p.KnownRequests[0].OwnersMissing {
			w.t.Errorf("the plan has %d owners and %+v, want all %d", len(p.Owners), p.KnownRequests, owners)
		}
		r.wantStream("reviews", "kept", kept)
		if left := r.read(client.TopicScope("reviews")); len(left) != 1 {
			w.t.Errorf("the reviews are %v, want one", left)
		}
	})
}

func TestFailedSearchDoesNotPreventStart(t *testing.T) {
	withOwners(t, func(w *testEnv, s *server) {
		s.putBy("orders", "invalid", true)
		before := markTime()
		s.deleteStream("orders", "invalid")
		s.eraseOwner("annabel")
		s.finish()
		d := newDisk()
		_, err := w.tryRestore(d, at(before))
		w.must(err)
		w.start(d, nil).stop()

		r := w.start(d, nil)
		if receipt := r.ownerReceipt("annabel"); !receipt.MustRepeat {
			w.t.Errorf("the receipt is %+v, want must_repeat", receipt)
		}
		incomplete := func(p health.Problem) bool { return p.Code == health.ErasureIncomplete }
		problems := r.problemsAfter(settleTime)
		if !slices.ContainsFunc(problems, incomplete) || strings.Contains(fmt.Sprint(problems), "annabel") {
			w.t.Errorf("the problems are %+v, want %s without the owner's ID", problems, health.ErasureIncomplete)
		}
		r.deleteStream("orders", "invalid")
		r.eraseOwner("annabel")
		if problems := r.problemsAfter(settleTime); slices.ContainsFunc(problems, incomplete) {
			w.t.Errorf("the problems are %+v, want none about the erasure", problems)
		}
	})
}

// crashImages restores to a disk, and returns copies of it from before each sync of the first start.
func (w *testEnv) crashImages(q restore.Request) (images []*crashfs.FS) {
	restored := crashfs.New(1)
	_, err := w.tryRestore(diskOn(restored), q)
	w.must(err)
	watched := faultfs.New(restored)
	watched.Fail(faultfs.Rule{Op: faultfs.SyncDir | faultfs.SyncData, Block: collectImages(restored, &images)})
	w.start(diskOn(watched), nil).stop()
	return images
}

func TestCrashWhileOwnersAreRepeated(t *testing.T) {
	testkit.Slow(t, "starts many nodes")
	withOwners(t, func(w *testEnv, s *server) {
		bob := s.putBy("orders", "bob", "bob")
		s.putBy("orders", "ann", "ann")
		s.putBy("orders", "cy", "cy")
		before := markTime()
		s.deleteStream("orders", "bob")
		s.deleteStream("orders", "cy")
		s.eraseOwner("ann")
		s.eraseOwner("cy")
		s.finish()

		images := w.crashImages(at(before))
		for i := len(images) - 1; i >= 0; i -= 3 {
			r := w.start(diskOn(images[i].Crash()), nil)
			r.wantStream("orders", "bob", bob)
			owners := []string{"ann", "cy"}
			for _, owner := range owners {
				r.wantStream("orders", owner, nil)
				r.wantCopies(owner, 0)
			}
			for _, owner := range owners {
				if got := r.ownerReceipt(owner); got.State != "erased" || got.Topics[0].Streams != 1 {
					w.t.Fatalf("after a crash at sync %d, the receipt is %+v, want one erased order", i, got)
				}
			}
			r.stop()
		}
	})
}
