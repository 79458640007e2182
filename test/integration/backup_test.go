package integration

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// backupFixture is a cluster in virtual time whose backups go to a store in memory.
type backupFixture struct {
	*testCluster
	store *memstore.Store
	// private is the store of the node n3 for the bucket "private".
	private     *memstore.Store
	secrets     sync.Map // by name, or by NODE/NAME
	clockOffset atomic.Int64
	client      *client.Client

	mu    sync.Mutex
	puts  []string
	lists int
	fault func(memstore.Op, string) memstore.Fault
}

// Now is the clock of the nodes and the store.
func (s *backupFixture) Now() time.Time { return time.Now().Add(time.Duration(s.clockOffset.Load())) }

// testBackup runs a test with a started cluster of the named nodes.
func testBackup(t *testing.T, names []string, test func(*testing.T, *backupFixture)) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		s := &backupFixture{testCluster: newTestCluster(t, names...)}
		if len(names) == 1 { // A test can skip days, but the clock must not pass the deadlines of requests.
			s.clockOffset.Store(int64(-100 * time.Hour))
		}
		s.store, s.private = memstore.New(s.Now), memstore.New(s.Now)
		s.store.Inject(s.observe)
		for _, name := range names {
			s.Node(name).Options = []node.Option{node.WithClock(s), node.WithShards(func(o *shard.Options) { o.Limits.SegmentBytes = 512 << 10 }), node.WithSecrets(func(secret string) (string, error) {
				for _, key := range []string{name + "/" + secret, secret} {
					if value, ok := s.secrets.Load(key); ok {
						return value.(string), nil
					}
				}
				return "", errors.New("no such secret")
			}), node.WithS3(func(at *resource.BackupS3) (objects.Store, error) {
				if at.Bucket == "private" && name == "n3" {
					return s.private, nil
				}
				return s.store, nil
			})}
		}
		s.Start(names...)
		s.client = s.Client()
		test(t, s)
	})
}

// observe records a request to the store and returns its fault.
func (s *backupFixture) observe(op memstore.Op, key string) memstore.Fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch op {
	case memstore.Put, memstore.Create:
		s.puts = append(s.puts, key)
	case memstore.List:
		s.lists++
	}
	if s.fault == nil {
		return memstore.Fault{}
	}
	return s.fault(op, key)
}

// fail makes the given operations, or all if none is given, fail in a way.
func (s *backupFixture) fail(fault memstore.Fault, ops ...memstore.Op) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = func(op memstore.Op, _ string) memstore.Fault {
		if len(ops) == 0 || slices.Contains(ops, op) {
			return fault
		}
		return memstore.Fault{}
	}
}

func (s *backupFixture) heal() { s.fail(memstore.Fault{}) }

// requests returns the keys written and the number of listings since the last call.
func (s *backupFixture) requests() (puts []string, lists int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	puts, lists, s.puts, s.lists = s.puts, s.lists, nil, 0
	return puts, lists
}

func keysContaining(keys []string, part string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !strings.Contains(key, part) })
}

func (s *backupFixture) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// applyMode selects a dry run or a forced application.
type applyMode string

const (
	dryApply    applyMode = "dry run"
	forcedApply applyMode = "force"
)

// apply applies the backup offsite with the given fields, and returns its notes.
func (s *backupFixture) apply(fields string, modes ...applyMode) (string, error) {
	return s.applyAs(serverCaller, "{kind: backup, name: offsite, "+fields+"}", modes...)
}

func (s *backupFixture) applyAs(caller gateway.Caller, text string, modes ...applyMode) (string, error) {
	response, err := gestav1.NewResourcesClient(s.Node("n1").Gateway().AdminConn(caller)).ApplyResources(testcluster.Context(s.t), &gestav1.ApplyResourcesRequest{
		Files: []*gestav1.ResourceFile{{Text: []byte(text)}}, DryRun: slices.Contains(modes, dryApply), Force: slices.Contains(modes, forcedApply),
	})
	if err != nil {
		return "", err
	}
	return strings.Join(response.GetEffects()[0].GetNotes(), "\n"), nil
}

const toBucket = "to: {s3: {bucket: shared}}"

// backUp applies the default backup and waits until it runs.
func (s *backupFixture) backUp() client.BackupStatus {
	s.t.Helper()
	_, err := s.apply(toBucket)
	s.must(err)
	return s.awaitState("running")
}

// await waits until the status satisfies a condition.
func (s *backupFixture) await(what string, ok func(client.BackupStatus) bool) client.BackupStatus {
	s.t.Helper()
	var all []client.BackupStatus
	var err error
	satisfied := func() bool {
		all, err = s.client.Backups(s.t.Context(), "offsite")
		return err == nil && ok(all[0])
	}
	if !testkit.PollFor(10*time.Minute, satisfied) {
		s.t.Fatalf("timed out waiting until %s: %+v, %v", what, all, err)
	}
	return all[0]
}

func (s *backupFixture) awaitState(state string) client.BackupStatus {
	s.t.Helper()
	return s.await("the state is "+state, func(b client.BackupStatus) bool { return b.State == state })
}

// awaitCurrent waits until the present time is restorable and all segments are uploaded. It writes an event, without
// which the recovery point would not advance for minutes.
func (s *backupFixture) awaitCurrent() client.BackupStatus {
	s.t.Helper()
	now := s.Now()
	appendTo(s.t, s.client, "ticks", "tick", 0)
	return s.await("the backup is current", func(b client.BackupStatus) bool {
		return b.State == "running" && !b.RecoveryPoint.Before(now) && b.PendingBytes == 0
	})
}

// fill appends enough to a stream to seal at least two segments.
func (s *backupFixture) fill(topic, key string) {
	s.t.Helper()
	data := fmt.Appendf(nil, "%q", bytes.Repeat([]byte("x"), 60<<10))
	for range 20 {
		_, err := s.client.Append(testcluster.Context(s.t), client.Append{Topic: topic, Key: key, Events: []client.Event{{Type: "Filled", Data: data}}})
		s.must(err)
	}
}

// catalog loads a timeline as a restore would.
func (s *backupFixture) catalog(timeline, key string) *repository.Catalog {
	s.t.Helper()
	repo, err := repository.Open(s.t.Context(), repository.Options{Store: s.store, Key: key})
	s.must(err)
	catalog, err := repo.Load(s.t.Context(), timeline)
	s.must(err)
	return catalog
}

// http sends a request to a node and returns the status and the body.
func (s *backupFixture) http(name, method, path, body string) (int, string) {
	s.t.Helper()
	request, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.Node(name).HTTPAddr()+path, strings.NewReader(body))
	s.must(err)
	request.Header.Set("Content-Type", "application/json")
	response, err := testcluster.HTTPClient(s.t).Do(request)
	s.must(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	s.must(err)
	return response.StatusCode, string(text)
}

// metric returns the value of a backup metric on a node.
func (s *backupFixture) metric(name, metric string) float64 {
	s.t.Helper()
	_, text := s.http(name, "GET", "/metrics", "")
	m := regexp.MustCompile(`\ngesta_backup_` + metric + `\{backup="offsite"\} (\S+)`).FindStringSubmatch(text)
	if m == nil {
		s.t.Fatalf("node %s does not export gesta_backup_%s", name, metric)
	}
	value, err := strconv.ParseFloat(m[1], 64)
	s.must(err)
	return value
}

// restart crashes the only node, calls meanwhile, and starts the node again.
func (s *backupFixture) restart(meanwhile func()) {
	s.t.Helper()
	s.must(s.client.Close())
	s.Crash("n1")
	meanwhile()
	s.Launch("n1")
	s.client = s.Client("n1")
}

var (
	newBackupNode    = []string{"n1"}
	newBackupCluster = []string{"n1", "n2", "n3"}
)

// A restore point covers every shard, the meta state and the cursors. A new coordinator and new shippers continue from
// the repository without uploading a segment again. The age of the recovery point keeps rising without a coordinator.
func TestBackupAcrossFailover(t *testing.T) {
	testBackup(t, newBackupCluster, func(t *testing.T, s *backupFixture) {
		s.addShards("n1", 2, 3)
		s.PinLeader(1)
		s.PinLeader(2)
		_, err := s.client.CreateTopic(testcluster.Context(t), "second", client.OnShards(2))
		s.must(err)
		s.fill("first", "a")
		timeline := s.backUp().Timeline
		s.fill("second", "a")
		last := appendTo(t, s.client, "second", "a", 0)
		_, err = s.client.SetCursor(testcluster.Context(t), "reader", last.Position)
		s.must(err)
		acknowledged := s.Now()
		point, err := s.client.CreateRestorePoint(testcluster.Context(t), "", "before")
		s.must(err)
		plan, err := s.catalog(timeline, "").Plan(repository.Target{Point: "before"})
		s.must(err)
		if point.Time.Before(acknowledged) || len(plan.Shards) != 2 || plan.Cursors == nil || plan.Cursors.Time.Before(acknowledged) ||
			plan.Shards[1].End.Offset != s.Host("n1").Local(2).Status().LastOffset {
			t.Fatalf("the point at %v lacks writes that were acknowledged at %v: %+v", point.Time, acknowledged, plan)
		}
		if _, err := s.client.CreateRestorePoint(testcluster.Context(t), "", "before"); client.CodeOf(err) != client.CodeExists {
			t.Errorf("creating a point twice: %v", err)
		}
		s.awaitCurrent()

		s.requests()
		s.Crash(s.Leader(1))
		coordinator := s.PinLeader(1)
		s.PinLeader(2)
		s.awaitCurrent()
		if puts, _ := s.requests(); len(keysContaining(puts, "/segments/")) > 0 {
			t.Errorf("the new leaders uploaded segments again: %v", puts)
		}
		other := slices.DeleteFunc(s.Running(), func(n *testcluster.Node) bool { return n.ID() == coordinator })[0].ID()
		for _, call := range [][4]string{
			{"GET", "/v1/backups", "", `200 .*"state": ?"running"`},
			{"GET", "/v1/backups/offsite/timelines", "", `200 .*"name": ?"before"`},
			{"POST", "/v1/backups/offsite/points", `{"point":"after"}`, `201 .*"name": ?"after"`},
			{"POST", "/v1/backups/offsite/points", `{"point":"latest"}`, `400 .*reserved`},
			{"DELETE", "/v1/backups/offsite/points/before", "", `204`},
			{"DELETE", "/v1/backups/offsite/points/before", "", `404`},
			{"DELETE", "/v1/backups/offsite/timelines/" + timeline, "", `400 .*this cluster writes it`},
			{"POST", "/v1/backups/offsite/verify", "{}", `200 .*"run"`},
			{"POST", "/v1/backups/offsite/pause", "{}", `204`},
			{"POST", "/v1/backups/offsite/points", `{"point":"paused"}`, `409 .*paused`},
			{"POST", "/v1/backups/offsite/resume", "{}", `204`},
			{"POST", "/v1/backups/onsite/pause", "{}", `404 .*offsite`},
		} {
			status, body := s.http(other, call[0], call[1], call[2])
			if got := fmt.Sprint(status, " ", body); !regexp.MustCompile(`(?s)^` + call[3]).MatchString(got) {
				t.Errorf("%s %s: got %s, want %s", call[0], call[1], got, call[3])
			}
		}

		s.awaitCurrent()
		<-time.After(15 * time.Second) // every node has fetched the status
		s.Crash(coordinator)
		age := s.metric(other, "recovery_point_age_seconds")
		<-time.After(time.Minute)
		if later := s.metric(other, "recovery_point_age_seconds"); age > 60 || later < age+59 {
			t.Errorf("without a coordinator, the age went from %v to %v in a minute", age, later)
		}
		if b := s.awaitState("retrying"); b.RecoveryPoint.IsZero() || !strings.Contains(b.Reason, "coordinator") {
			t.Errorf("status without a coordinator: %+v", b)
		}
	})
}

// A shard without a leader holds back the recovery point, but not the uploads of the others. Once it is recreated with
// a new history, it starts a new chain instead of diverging, and the old chain stays restorable.
func TestBackupAfterShardLoss(t *testing.T) {
	testBackup(t, newBackupCluster, func(t *testing.T, s *backupFixture) {
		s.addShards("n1", 2, 1)
		_, err := s.client.CreateTopic(testcluster.Context(t), "second", client.OnShards(2))
		s.must(err)
		s.fill("second", "a")
		s.backUp()
		before := s.awaitCurrent()
		lost := s.shardVoters("n1", 2)[0]
		s.Crash(lost)
		appendTo(t, s.client, "ticks", "tick", 1)
		stalled := s.await("shard 1 has advanced alone", func(b client.BackupStatus) bool {
			return strings.HasPrefix(b.Reason, "shard 2") && len(b.Shards) == 2 && b.Shards[0].Offset > before.Shards[0].Offset
		})
		if stalled.RecoveryPoint.After(stalled.Shards[1].Watermark) || stalled.State != "retrying" {
			t.Errorf("status with a lost shard: %+v", stalled)
		}
		s.remove(s.Leader(1), lost, true)
		s.awaitState("running")
		s.awaitCurrent()
		catalog := s.catalog(before.Timeline, "")
		old, err := catalog.Plan(repository.Target{Time: before.RecoveryPoint})
		s.must(err)
		latest, err := catalog.Plan(repository.Target{})
		s.must(err)
		if old.Shards[1].Chain == latest.Shards[1].Chain || old.Shards[1].End.Offset != before.Shards[1].Offset {
			t.Errorf("shard 2 was restored from %+v and is now restored from %+v", old.Shards[1].End, latest.Shards[1].End)
		}
	})
}

// Applying a backup tests the store from every node, and is the only thing that creates the repository.
func TestBackupProbe(t *testing.T) {
	testBackup(t, newBackupCluster, func(t *testing.T, s *backupFixture) {
		refused := func(fields, want string, modes ...applyMode) {
			t.Helper()
			if _, err := s.apply(fields, modes...); err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
				t.Errorf("%s: got %v, want %s", fields, err, want)
			}
		}
		accepted := func(fields, note string, modes ...applyMode) {
			t.Helper()
			if notes, err := s.apply(fields, modes...); err != nil || !strings.Contains(notes, note) {
				t.Fatalf("%s: got %q and %v, want the note %q", fields, notes, err, note)
			}
		}
		encrypted := func(key string) string { return toBucket + ", encryption: {key: " + key + "}" }
		const oldKey, newKey = "the key that was used at first", "the key that is used from now on"

		if _, err := s.applyAs(gateway.Caller{Addr: "192.0.2.1:1"}, "{kind: backup, name: offsite, "+toBucket+"}"); errs.CodeOf(err) != errs.Forbidden {
			t.Errorf("an anonymous remote caller applied a backup: %v", err)
		}
		refused("to: {s3: {bucket: private}}", "on node n.*must share", forcedApply)
		s.fail(memstore.Fault{IgnoreCondition: true})
		refused(toBucket, "unsafe_no_fencing", forcedApply)
		accepted(toBucket+", unsafe_no_fencing: true", "", dryApply)
		s.heal()
		refused(encrypted("{secret: old}"), "no such secret")
		s.secrets.Store("old", "short")
		refused(encrypted("{secret: old}"), "at least 16 bytes")
		s.secrets.Store("old", oldKey)
		if keys := slices.Concat(s.store.Keys(), s.private.Keys()); len(keys) > 0 {
			t.Errorf("failed applications and a dry run left %v", keys)
		}
		s.fail(memstore.Fault{Err: errors.New("access denied")}, memstore.Delete)
		refused(toBucket, "cannot delete objects.*access denied")

		s.fail(memstore.Fault{Err: memstore.ErrUnavailable})
		accepted(encrypted("{secret: old}"), "apply the backup again", forcedApply)
		s.heal()
		s.await("the missing repository is reported", func(b client.BackupStatus) bool { return strings.Contains(b.Reason, "apply the backup again") })
		accepted(encrypted("{secret: old}"), "")
		timeline := s.awaitCurrent().Timeline

		refused(toBucket, "encrypted")
		s.secrets.Store("new", newKey)
		refused(encrypted("{secret: new}"), "does not match")
		s.secrets.Store("n2/old", newKey)
		refused(encrypted("{secret: old}")+", every: 2s", "does not match")
		s.secrets.Delete("n2/old")
		accepted(encrypted("[{secret: new}, {secret: old}]"), "outside the cluster")
		accepted(encrypted("{secret: new}"), "outside the cluster")
		if b := s.awaitCurrent(); b.Timeline != timeline || b.Gaps != 0 || len(s.catalog(timeline, newKey).Ranges()) != 1 {
			t.Errorf("status after a change of the key: %+v", b)
		}
		_, err := s.applyAs(serverCaller, "{kind: backup, name: other, "+toBucket+"}")
		if err == nil || !strings.Contains(err.Error(), "would both write") {
			t.Errorf("a second backup to the same location: %v", err)
		}
	})
}

// While the store hangs, appends and erasures proceed. The backup then has a gap, the erasure, and the current state.
func TestStalledBackupBlocksNothing(t *testing.T) {
	testBackup(t, newBackupNode, func(t *testing.T, s *backupFixture) {
		s.backUp()
		before := s.awaitCurrent()
		s.fail(memstore.Fault{Delay: 24 * time.Hour})
		<-time.After(10 * time.Second)
		_, err := s.client.Append(testcluster.Context(t), client.Append{Topic: "customers", Key: "c-1", Events: []client.Event{{Type: "Named", Data: fmt.Appendf(nil, "%q", personalData)}}})
		s.must(err)
		keys := []string{"c-1"}
		for range 10 { // more erasures than fit in one report
			var request gestav1.AppendRequest
			for range 60 {
				keys = append(keys, fmt.Sprint("c-", len(keys)+1))
				request.Streams = append(request.Streams, &gestav1.StreamAppend{Topic: "customers", Key: keys[len(keys)-1], Events: []*gestav1.Event{{Type: "Named"}}})
			}
			_, err := dial(t, s.Node("n1")).Append(testcluster.Context(t), &request)
			s.must(err)
		}
		s.fill("orders", "a")
		<-time.After(time.Second)
		_, err = s.client.Erase(testcluster.Context(t), "customers", keys, client.EraseOptions{Now: true})
		s.must(err)
		awaitPersonalData(t, s.Node("n1"), false)
		if b := s.awaitState("retrying"); b.RecoveryPoint.After(before.RecoveryPoint.Add(10 * time.Second)) {
			t.Errorf("the recovery point advanced during the outage: %+v", b)
		}
		s.heal()
		if b := s.awaitCurrent(); b.Gaps != 1 || !b.Oldest.Equal(before.Oldest) || s.metric("n1", "gaps") != 1 {
			t.Errorf("status after the outage: %+v", b)
		}
		if erasures := s.catalog(before.Timeline, "").Erasures; len(erasures) != len(keys) {
			t.Errorf("the backup lists %d erasures, want %d", len(erasures), len(keys))
		}
	})
}

// A topic deletion rewrites files at once, so it first waits for the backup. It does not wait for a store that hangs.
func TestBackupBeforeTopicDeletion(t *testing.T) {
	testBackup(t, newBackupNode, func(t *testing.T, s *backupFixture) {
		s.backUp()
		s.awaitCurrent()
		appendTo(t, s.client, "orders", "o-1", 0)
		before := s.Now()
		_, err := s.client.DeleteTopicWithEvents(testcluster.Context(t), "orders", false)
		s.must(err)
		if b := s.awaitState("running"); b.RecoveryPoint.Before(before) {
			t.Errorf("the topic was deleted at %v, before the backup had its last event: %+v", before, b)
		}
		appendTo(t, s.client, "invoices", "i-1", 0)
		s.fail(memstore.Fault{Delay: 24 * time.Hour})
		_, err = s.client.DeleteTopicWithEvents(testcluster.Context(t), "invoices", false)
		s.must(err)
		s.heal()
	})
}

// An idle cluster lists nothing and uploads only a checkpoint every five minutes, which advances the recovery point.
func TestBackupIdle(t *testing.T) {
	testBackup(t, newBackupNode, func(t *testing.T, s *backupFixture) {
		s.fill("orders", "a")
		s.backUp()
		s.awaitCurrent()
		<-time.After(time.Minute)
		s.requests()
		began := s.Now()
		<-time.After(10 * time.Minute)
		if puts, lists := s.requests(); lists > 0 || len(puts) > 2 || len(keysContaining(puts, "/checkpoints/")) != len(puts) {
			t.Errorf("ten idle minutes cost %d listings and the uploads %v", lists, puts)
		}
		if b := s.awaitState("running"); b.RecoveryPoint.Before(began) {
			t.Errorf("the recovery point is %v after ten idle minutes from %v", b.RecoveryPoint, began)
		}
	})
}

// After the clock has jumped forward and back, the watermark returns to the present. If an event was recorded during the
// jump, recorded time stays in the future, which must neither stop the backup nor cause a checkpoint in every round.
func TestBackupAfterClockJump(t *testing.T) {
	testBackup(t, newBackupNode, func(t *testing.T, s *backupFixture) {
		timeline := s.backUp().Timeline
		for _, write := range []bool{false, true} {
			s.clockOffset.Add(int64(48 * time.Hour))
			if write {
				appendTo(t, s.client, "orders", "future", 0)
			}
			<-time.After(15 * time.Second)
			s.clockOffset.Add(int64(-48 * time.Hour))
			appendTo(t, s.client, "orders", "present", 0)
			name := fmt.Sprint("after-", write)
			point, err := s.client.CreateRestorePoint(testcluster.Context(t), "", name)
			s.must(err)
			plan, err := s.catalog(timeline, "").Plan(repository.Target{Point: name})
			s.must(err)
			if point.Time.After(s.Now()) || plan.Shards[0].MaxIndex != s.Host("n1").Local(1).Status().Applied {
				t.Errorf("the point at %v has the cut %+v", point.Time, plan.Shards[0].Cut)
			}
			<-time.After(15 * time.Second)
			s.requests()
			<-time.After(time.Minute)
			if puts, _ := s.requests(); len(puts) > 0 {
				t.Errorf("an idle minute caused the uploads %v", puts)
			}
		}
	})
}

// Expiry and verification are due by the repository's times, not by uptime. Verification leads to new uploads of the
// damaged objects, and a failed deletion is reported.
func TestBackupMaintenance(t *testing.T) {
	testBackup(t, newBackupNode, func(t *testing.T, s *backupFixture) {
		s.fill("orders", "a")
		s.backUp()
		s.awaitCurrent()
		first := s.await("the first verification", func(b client.BackupStatus) bool { return !b.Verified.IsZero() })
		s.restart(func() { s.clockOffset.Add(int64(23 * time.Hour)) })
		if b := s.awaitCurrent(); !b.Verified.Equal(first.Verified) {
			t.Errorf("a restart caused a verification: %+v", b)
		}

		segments := keysContaining(s.store.Keys(), "/segments/")
		s.store.Lose(segments[0])
		s.restart(func() { s.clockOffset.Add(int64(2 * time.Hour)) })
		s.await("the daily verification", func(b client.BackupStatus) bool { return b.Verified.After(first.Verified) })
		s.await("the repair", func(b client.BackupStatus) bool { return b.State == "running" && b.DamagedObjects == 0 })
		if age := s.metric("n1", "verification_age_seconds"); age > 600 {
			t.Errorf("the verification is %v seconds old", age)
		}

		s.awaitCurrent()
		chunks := s.catalog(first.Timeline, "").Chains[0].Chunks
		s.store.Corrupt(segments[1])
		s.store.Corrupt(chunks[len(chunks)-1].Key)
		v, err := s.client.VerifyBackup(testcluster.Context(t), "", nil)
		if err != nil || v.State != "damaged" || len(v.Damaged) != 2 {
			t.Fatalf("verification of two corrupt objects: %+v, %v", v, err)
		}
		if b := s.awaitCurrent(); b.Gaps != 0 || !b.Oldest.Equal(first.Oldest) {
			t.Errorf("status after the repair: %+v", b)
		}

		s.fail(memstore.Fault{Err: errors.New("access denied")}, memstore.Delete)
		for range 2 { // unnamed objects are deleted after a day
			s.restart(func() { s.clockOffset.Add(int64(25 * time.Hour)) })
			s.awaitCurrent()
		}
		b := s.await("a deletion fails", func(b client.BackupStatus) bool { return b.FailedDeletions > 0 })
		if !strings.Contains(b.Reason, "access denied") || s.metric("n1", "failed_deletions") == 0 {
			t.Errorf("status after a failed deletion: %+v", b)
		}
		s.heal()
		s.clockOffset.Add(int64(2 * time.Hour))
		s.await("the deletions succeed", func(b client.BackupStatus) bool { return b.FailedDeletions == 0 && b.DamagedObjects == 0 })
	})
}

// An old copy of the data directory does not write to the timeline, even after its log has grown past the backup's end.
func TestBackupOfOldCopyDiverges(t *testing.T) {
	testBackup(t, newBackupNode, func(t *testing.T, s *backupFixture) {
		s.backUp()
		data, copied := s.Node("n1").Config.Data, t.TempDir()+"/copy"
		s.restart(func() { s.must(os.CopyFS(copied, os.DirFS(data))) })
		for i := range 5 {
			appendTo(t, s.client, "orders", "original", i)
		}
		original := s.awaitCurrent()
		s.restart(func() { s.must(errors.Join(os.RemoveAll(data), os.Rename(copied, data))) })
		sequence := s.catalog(original.Timeline, "").Sequence
		s.awaitState("diverged")
		if _, body := s.http("n1", "GET", "/ready", ""); !strings.Contains(body, "a backup has stopped") {
			t.Errorf("the readiness report does not mention the backup: %s", body)
		}
		s.fill("orders", "copy")
		s.restart(func() {})
		s.awaitState("diverged")
		if err := s.client.ResumeBackup(testcluster.Context(t), "", false); err == nil || !strings.Contains(err.Error(), "--new-timeline") {
			t.Errorf("resuming a diverged backup: %v", err)
		}
		if now := s.catalog(original.Timeline, "").Sequence; now != sequence {
			t.Errorf("the copy advanced the timeline from checkpoint %d to %d", sequence, now)
		}

		s.must(s.client.ResumeBackup(testcluster.Context(t), "", true))
		current := s.awaitCurrent().Timeline
		all, err := s.client.BackupTimelines(testcluster.Context(t), "")
		if err != nil || len(all) != 2 || all[0].ID != original.Timeline || len(all[0].Ranges) != 1 || all[1].ID != current || !all[1].Current {
			t.Fatalf("timelines: %+v, %v", all, err)
		}
		s.must(s.client.DeleteBackupTimeline(testcluster.Context(t), "", original.Timeline))
		if left := keysContaining(s.store.Keys(), original.Timeline+"/"); len(left) > 0 {
			t.Errorf("the deleted timeline left %v", left)
		}
	})
}
