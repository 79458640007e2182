package restore_test

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

var isolationSeeds = flag.Int("restore.isolation-seeds", 1, "number of seeds in TestTwoClusters")

// modeledCluster is a running cluster with the history that its restores must reproduce.
type modeledCluster struct {
	*server
	name     string
	key      string // the name of the secret with its encryption key
	state    model
	tokens   []string
	enforced bool
	timeline string
	// changes holds the changes of streams that are still restorable, and timelines the timeline of each.
	changes   []change
	timelines []string
}

// twoClusters is a cluster and a copy of it that write to one repository, next to foreign files.
type twoClusters struct {
	*testEnv
	random  *rand.Rand
	both    [2]*modeledCluster
	foreign map[string]string
	expired bool // an expiry has deleted objects
	names   int  // the last number in the name of a token, key or file
}

// TestTwoClusters runs every kind of operation on a cluster and on a restored copy, in random order. Each restore must
// match the history of its own cluster, and foreign files must stay unchanged.
func TestTwoClusters(t *testing.T) {
	testkit.Slow(t, "restores many times, and derives keys with scrypt")
	for seed := range uint64(*isolationSeeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				clock := &skewedClock{}
				clock.ahead.Store(int64(-30 * 24 * time.Hour)) // a node whose clock is ahead finds all deadlines expired
				x := &twoClusters{testEnv: &testEnv{t: t, store: memstore.New(clock.Now), clock: clock}, random: rand.New(rand.NewPCG(seed, 51)), foreign: map[string]string{}}
				x.startBoth()
				var steps []func()
				for i, c := range x.both {
					other := x.both[1-i]
					for _, operation := range []func(*modeledCluster){
						x.append, x.append, x.append, x.append, x.erase, x.erase, x.erase, x.createToken, x.createToken, x.revokeToken, x.switchAccess,
						x.changeKey, x.expire, x.expire, x.startTimeline, x.addForeignFiles, x.checkPast,
						func(c *modeledCluster) { x.deleteTimelineOf(c, other) },
					} {
						steps = append(steps, func() { operation(c) })
					}
				}
				for _, i := range x.random.Perm(len(steps)) {
					steps[i]()
				}
				for i, c := range x.both {
					x.deleteTimelineOf(x.both[1-i], c)
					x.checkPast(c)
					x.compare(c, restore.Request{Timeline: c.timeline}, c.state)
				}
				if !x.expired {
					t.Error("no expiry has deleted anything")
				}
				_, err := x.prepare(newDisk(), restore.Request{})
				if err == nil || !strings.Contains(err.Error(), "--timeline") {
					t.Errorf("a restore of the latest state without a timeline returned %v", err)
				}
				for key, want := range x.foreign {
					if got, err := x.store.Get(t.Context(), key); err != nil || string(got) != want {
						t.Errorf("the foreign file %s has the content %q (%v)", key, got, err)
					}
				}
			})
		})
	}
}

// encryptedYAML returns the backup resource with the keys in the named secrets.
func encryptedYAML(secrets ...string) string {
	return backupYAML + "keep: {window: 1h}\nencryption: {key: [{secret: " + strings.Join(secrets, "}, {secret: ") + "}]}\n"
}

func (x *twoClusters) newName(prefix string) string {
	x.names++
	return fmt.Sprint(prefix, x.names)
}

// startBoth starts the original, and then its copy. The original is idle while the copy begins its timeline.
func (x *twoClusters) startBoth() {
	original := &modeledCluster{server: x.start(newDisk(), nil), name: "original", key: x.newName("key"), state: model{}}
	x.addForeignFiles(original)
	original.apply(encryptedYAML(original.key))
	x.awaitTimeline(original)
	for i := range 4 {
		at := stream{"people", fmt.Sprint("k", i)}
		original.state[at] = original.put(at.topic, at.key, 3)
	}
	x.record(original, change{})
	x.createToken(original)
	advanceTime(settleTime)

	x.key = secretValue(original.key)
	restored, _ := x.restore(restore.Request{Recovery: datadir.Recovery{Tokens: datadir.KeepTokens}})
	copied := &modeledCluster{server: restored, name: "copy", key: original.key, state: maps.Clone(original.state), tokens: slices.Clone(original.tokens)}
	x.must(copied.ResumeBackup(x.t.Context(), "", false))
	x.awaitTimeline(copied)
	x.both = [2]*modeledCluster{original, copied}
}

// awaitTimeline waits until a cluster's new timeline is restorable, and records its ID.
func (x *twoClusters) awaitTimeline(c *modeledCluster) {
	advanceTime(2 * settleTime)
	status := c.backupStatus()
	if status.State != "running" {
		x.t.Fatalf("the backup of the %s is %+v", c.name, status)
	}
	c.timeline = status.Timeline
	x.record(c, change{})
}

// record adds the current state to a cluster's history.
func (x *twoClusters) record(c *modeledCluster, done change) {
	advanceTime(time.Millisecond)
	done.done, done.state = x.clock.Now(), maps.Clone(c.state)
	advanceTime(time.Duration(1+x.random.IntN(700)) * time.Millisecond)
	c.changes, c.timelines = append(c.changes, done), append(c.timelines, c.timeline)
}

func (x *twoClusters) append(c *modeledCluster) {
	at := stream{"people", fmt.Sprint("k", x.random.IntN(6))}
	c.state[at] = slices.Concat(c.state[at], c.put(at.topic, at.key, 1+x.random.IntN(4)))
	x.record(c, change{})
}

func (x *twoClusters) erase(c *modeledCluster) {
	streams := slices.SortedFunc(maps.Keys(c.state), func(a, b stream) int { return strings.Compare(a.key, b.key) })
	at := streams[x.random.IntN(len(streams))]
	x.t.Logf("the %s erases %s", c.name, at.key)
	c.erase(at.topic, at.key)
	delete(c.state, at)
	x.record(c, change{erased: &at})
}

func (x *twoClusters) createToken(c *modeledCluster) {
	name := x.newName("token")
	_, err := c.CreateToken(x.t.Context(), name, 0)
	x.must(err)
	c.tokens = append(c.tokens, name)
}

func (x *twoClusters) revokeToken(c *modeledCluster) {
	i := x.random.IntN(len(c.tokens))
	_, _, err := c.RevokeToken(x.t.Context(), c.tokens[i])
	x.must(err)
	c.tokens = slices.Delete(c.tokens, i, i+1)
}

// switchAccess enforces access control, and sometimes ends that again.
func (x *twoClusters) switchAccess(c *modeledCluster) {
	_, err := c.EnableAccessControl(x.t.Context(), 0, true)
	if c.enforced = x.random.IntN(3) > 0; err == nil && !c.enforced {
		advanceTime(settleTime)
		_, err = c.DisableAccessControl(x.t.Context())
	}
	x.must(err)
}

func (x *twoClusters) changeKey(c *modeledCluster) {
	old := c.key
	c.key = x.newName("key")
	x.t.Logf("the %s changes its key from %s to %s", c.name, old, c.key)
	c.apply(encryptedYAML(c.key, old))
	c.apply(encryptedYAML(c.key))
	advanceTime(settleTime)
}

// expire moves all clocks past the window and the delay of deletions. Only old timelines keep their times.
func (x *twoClusters) expire(*modeledCluster) {
	x.t.Log("a day passes")
	advanceTime(settleTime)
	before := x.store.Keys()
	x.clock.ahead.Add(int64(26 * time.Hour))
	advanceTime(2 * settleTime)
	after := x.store.Keys()
	x.expired = x.expired || slices.ContainsFunc(before, func(key string) bool { return !slices.Contains(after, key) })
	for _, c := range x.both {
		for i := range c.timelines {
			if c.timelines[i] == c.timeline {
				c.timelines[i] = ""
			}
		}
		x.record(c, change{})
	}
}

// startTimeline continues a cluster's backup on a new timeline, and sometimes deletes the old one.
func (x *twoClusters) startTimeline(c *modeledCluster) {
	x.cover(c)
	old := c.timeline
	x.must(c.ResumeBackup(x.t.Context(), "", true))
	x.awaitTimeline(c)
	x.t.Logf("the %s continues %s on %s", c.name, old, c.timeline)
	if x.random.IntN(2) == 0 {
		return
	}
	x.must(c.DeleteBackupTimeline(x.t.Context(), "", old))
	for i := range c.timelines {
		if c.timelines[i] == old {
			c.timelines[i] = ""
		}
	}
}

// deleteTimelineOf tries to delete the timelines of the other cluster's present and past.
func (x *twoClusters) deleteTimelineOf(c, other *modeledCluster) {
	for _, timeline := range slices.Compact(slices.Clone(other.timelines)) {
		if timeline == "" {
			continue
		}
		err := c.DeleteBackupTimeline(x.t.Context(), "", timeline)
		if refusal := (*client.Error)(nil); !errors.As(err, &refusal) || refusal.Code != client.CodeConflict {
			x.t.Fatalf("the %s deleted timeline %s of the running %s: %v", c.name, timeline, other.name, err)
		}
	}
}

// addForeignFiles puts a file in every directory that the repository uses.
func (x *twoClusters) addForeignFiles(c *modeledCluster) {
	dirs := []string{"", "keys/", "keys/vpn/", "tmp/", "timelines/", "erasures/", "deleted-timelines/"}
	for _, dir := range []string{"", "log/0001/", "segments/0001/", "meta/", "cursors/", "checkpoints/", "catalogs/", "inventories/"} {
		if c.timeline != "" {
			dirs = append(dirs, c.timeline+"/"+dir)
		}
	}
	keys := []string{fmt.Sprintf("keys/%016x", x.random.Uint64()), "tmp/abcdefghijklmnopqrstuvwxyz"}
	for _, dir := range dirs {
		keys = append(keys, dir+x.newName("notes"))
	}
	for _, key := range keys {
		x.foreign[key] = "the content of " + key
		x.must(x.store.Put(x.t.Context(), key, []byte(x.foreign[key])))
	}
}

// cover waits until every time so far is restorable.
func (x *twoClusters) cover(c *modeledCluster) {
	_, err := c.CreateRestorePoint(x.t.Context(), "", "now")
	x.must(errors.Join(err, c.DeleteRestorePoint(x.t.Context(), "", "now")))
}

// checkPast restores a random time of a cluster, which must lack what only that cluster has erased since.
func (x *twoClusters) checkPast(c *modeledCluster) {
	x.cover(c)
	for _, i := range x.random.Perm(len(c.changes)) {
		if c.timelines[i] != "" {
			x.compare(c, restore.Request{Timeline: c.timelines[i], Target: repository.Target{Time: c.changes[i].done}}, applyErasures(c.changes[i].state, c.changes[i+1:]))
			return
		}
	}
}

// compare restores with a cluster's current key, and compares the streams, the tokens and the access mode.
func (x *twoClusters) compare(c *modeledCluster, q restore.Request, want model) {
	x.t.Helper()
	x.key, q.Recovery.Tokens, q.DropBackups = secretValue(c.key), datadir.KeepTokens, true
	restored, plan := x.restore(q)
	defer restored.stop()
	got := model{}
	for key, ids := range restored.read(client.TopicScope("people")) {
		got[stream{"people", key}] = ids
	}
	if !reflect.DeepEqual(got, want) {
		x.t.Fatalf("the restore of the %s has\n     %v,\nwant %v;\nthe plan is %+v", c.name, got, want, plan.OtherTimelines)
	}
	tokens, err := restored.Tokens(x.t.Context())
	x.must(err)
	var names []string
	for _, token := range tokens {
		names = append(names, token.Name)
	}
	access, err := restored.Access(x.t.Context(), 0)
	x.must(err)
	if slices.Sort(c.tokens); !slices.Equal(names, c.tokens) || access.Closed != c.enforced || (plan.AccessMode == "enforced") != c.enforced {
		x.t.Fatalf("the restore of the %s has the tokens %v and the mode %s (enforced: %t), want %v and %t", c.name, names, plan.AccessMode, access.Closed, c.tokens, c.enforced)
	}
	if backups, err := restored.Backups(x.t.Context(), ""); err != nil || len(backups) > 0 {
		x.t.Fatalf("a restore without backups has %v (%v)", backups, err)
	}
}
