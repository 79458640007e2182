package repository

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestDeposedWriterIsFenced(t *testing.T) {
	for _, noFencing := range []bool{false, true} {
		c := newCluster(t, 1, "")
		c.repo.noFencing = noFencing
		empty := c.catalog
		c.ship()
		deposed := c.catalog
		// After two days, the checkpoint that the deposed writer would collide with has expired.
		for _, absence := range []time.Duration{time.Hour, 2 * day} {
			c.idle(absence, time.Hour, Policy{Window: time.Hour})
			for _, stale := range []*Catalog{empty, deposed} {
				if _, err := c.repo.Commit(t.Context(), stale, Checkpoint{}); !errors.Is(err, ErrFenced) {
					t.Errorf("after %s, Commit at checkpoint %d = %v", absence, stale.Sequence, err)
				}
			}
		}
		if len(c.keys(sequenceKey(checkpointPrefix(testTimeline), 2))) > 0 {
			t.Error("the second checkpoint has not expired")
		}
	}
}

func TestLostResponse(t *testing.T) {
	c := newCluster(t, 1, "")
	c.fail(memstore.Create, "", 1, memstore.Fault{LoseResponse: true})
	c.ship()

	c.write(c.shards[0], 10)
	c.now = c.now.Add(time.Second)
	cp := c.upload()
	c.fail(memstore.Create, "", 2, memstore.Fault{LoseResponse: true})
	_, err := c.repo.Commit(t.Context(), c.catalog, cp)
	wantError(t, err, errs.Unavailable, "unavailable")
	c.now = c.now.Add(time.Second)
	if _, err = c.repo.Commit(t.Context(), c.catalog, cp); !errors.Is(err, ErrFenced) {
		t.Fatalf("the second attempt returned %v", err)
	}
	c.catalog = c.load(testTimeline)
	stored := c.catalog.StoredBytes()
	if c.commit(cp); c.catalog.StoredBytes() != stored {
		t.Error("committing the same objects again changed the catalog")
	}
	c.wantOffsets(Target{}, 10)
}

func TestCommitRejectsInvalidCheckpoints(t *testing.T) {
	c := newCluster(t, 1, "")
	c.write(c.shards[0], 10)
	cp := c.upload()
	c.commit(cp)
	end, segment, foreign := cp.Ends[0], cp.Segments[0], cp.Chunks[0]
	end.Checksum++
	segment.Digest[0]++
	foreign.Key = "another/log/0001/1"
	for _, diverged := range []Checkpoint{{Ends: []End{end}}, {Segments: []Segment{segment}}} {
		if _, err := c.repo.Commit(t.Context(), c.catalog, diverged); !errors.Is(err, ErrDiverged) {
			t.Errorf("Commit(%+v) = %v", diverged, err)
		}
	}
	_, err := c.repo.Commit(t.Context(), c.catalog, Checkpoint{Chunks: []Chunk{foreign}})
	wantError(t, err, errs.Invalid, foreign.Key)
	c.now = c.now.Add(MaxUploadAge + time.Second)
	_, err = c.repo.Commit(t.Context(), c.catalog, cp)
	wantError(t, err, errs.Invalid, "too long ago")
	_, err = c.repo.PutChunk(t.Context(), testTimeline, c.shards[0].id, nil)
	wantError(t, err, errs.Invalid, "empty")
}

func TestRoundsDoNotList(t *testing.T) {
	c := newCluster(t, 1, "")
	c.ship()
	c.fail(memstore.List, "", -1, memstore.Fault{Err: errors.New("unexpected listing")})
	for range 5 {
		c.write(c.shards[0], 4)
		c.now = c.now.Add(time.Hour)
		c.ship()
	}
}

func TestMissingMountReceivesNoData(t *testing.T) {
	c := newCluster(t, 1, "")
	c.write(c.shards[0], 10)
	c.ship()
	for _, key := range c.store.Keys() {
		c.store.Lose(key)
	}
	s := c.shards[0]
	_, chunkErr := c.repo.PutChunk(t.Context(), testTimeline, s.id, s.entries)
	_, segmentErr := c.repo.PutSegment(t.Context(), testTimeline, s.id, s.options, 1, nil)
	_, commitErr := c.repo.Commit(t.Context(), c.catalog, Checkpoint{})
	_, openErr := Open(t.Context(), c.options)
	for _, err := range []error{chunkErr, segmentErr, commitErr, openErr, c.repo.CreateTimeline(t.Context(), Timeline{ID: "another", Cluster: "origin"})} {
		wantError(t, err, errs.NotFound, "mounted")
	}
	if keys := c.store.Keys(); len(keys) > 0 {
		t.Errorf("the store received %v", keys)
	}
}

func TestDamagedCheckpoint(t *testing.T) {
	for _, damage := range []func(*memstore.Store, string){(*memstore.Store).Lose, (*memstore.Store).Corrupt} {
		c := newCluster(t, 1, "")
		c.write(c.shards[0], 1)
		good := c.ship()
		c.write(c.shards[0], 1)
		c.ship()
		c.metaChanged = true
		cp := c.upload()
		cp.Erasures = []Erasure{{Shard: 1, Erasure: event.Erasure{Key: "ann"}}}
		c.commit(cp)
		key := sequenceKey(checkpointPrefix(testTimeline), 2)
		damage(c.store, key)

		c.catalog = c.load(testTimeline)
		_, err := c.catalog.Plan(Target{})
		wantError(t, err, errs.Corrupt, key)
		if p := c.wantOffsets(Target{Time: good}, 1); p.NewestMeta.Index != 1 || len(c.catalog.Erasures) != 1 {
			t.Errorf("the later revocations or erasures are lost: state %d, %v", p.NewestMeta.Index, c.catalog.Erasures)
		}
		// The backup continues, even if no catalog can be stored. The newest state must not be an older one then.
		c.fail(memstore.Put, "catalogs", -1, memstore.Fault{Err: memstore.ErrUnavailable})
		c.ship()
		c.catalog = c.load(testTimeline)
		if p := c.wantOffsets(Target{}, 2); p.Meta.Index == 0 || len(c.catalog.Erasures) != 1 {
			t.Errorf("the later revocations or erasures are lost: state %d, %v", p.Meta.Index, c.catalog.Erasures)
		}
	}
}

// TestLossOfAnyBookkeepingObject damages each checkpoint, catalog and inventory of a timeline in turn.
func TestLossOfAnyBookkeepingObject(t *testing.T) {
	c := newCluster(t, 1, "")
	c.write(c.shards[0], 10)
	c.idle(3*day, 12*time.Hour, Policy{Window: time.Hour})
	c.now = c.now.Add(time.Hour)
	c.ship() // the newest checkpoint is in a catalog
	for _, key := range c.keys(testTimeline) {
		if strings.Contains(key, "/0001/") || strings.Contains(key, "/meta/") {
			continue
		}
		intact, err := c.store.Get(t.Context(), key)
		must(t, err)
		c.store.Corrupt(key)
		c.catalog = c.load(testTimeline)
		c.wantOffsets(Target{}, 10)
		must(t, c.store.Put(t.Context(), key, intact))
	}
	for _, key := range c.keys("/inventories/") {
		c.store.Lose(key)
	}
	_, err := c.repo.Load(t.Context(), testTimeline)
	wantError(t, err, errs.Corrupt, "/inventories/")
}

// TestCrashAtEveryStep writes a backup to a directory whose disk fails at each operation in turn, and then cuts the
// power. The repository must hold the last acknowledged checkpoint or the next one, completely.
func TestCrashAtEveryStep(t *testing.T) {
	testkit.Slow(t, "repeats a backup for each file operation")
	c := newCluster(t, 1, "")
	s := c.shards[0]
	var rounds []Checkpoint
	for range 2 {
		c.write(s, 6)
		c.now = c.now.Add(time.Hour)
		rounds = append(rounds, c.upload())
		c.commit(rounds[len(rounds)-1])
	}
	run := func(store objects.Store) (acknowledged uint64, err error) {
		ctx, options := t.Context(), c.options
		options.Store = store
		repo, err := Init(ctx, options)
		if err == nil {
			err = repo.CreateTimeline(ctx, Timeline{ID: testTimeline, Cluster: "origin"})
		}
		if err != nil {
			return 0, err
		}
		catalog, err := repo.Load(ctx, testTimeline)
		for i := 0; i < len(rounds) && err == nil; i++ {
			planned := rounds[i].Chunks[0]
			chunk, chunkErr := repo.PutChunk(ctx, testTimeline, s.id, s.entries[planned.First-1:planned.Last])
			meta, metaErr := repo.PutMeta(ctx, testTimeline, 0, []ChainID{s.id}, []byte("0"))
			if err = errors.Join(chunkErr, metaErr); err != nil {
				break
			}
			if catalog, err = repo.Commit(ctx, catalog, Checkpoint{Chunks: []Chunk{chunk}, Ends: rounds[i].Ends, Meta: &meta}); err == nil {
				acknowledged = planned.LastOffset
			}
		}
		return acknowledged, err
	}
	for n, failed := 1, true; failed; n++ {
		disk := crashfs.New(uint64(n))
		faulty := faultfs.New(disk)
		faulty.FailNth(n)
		acknowledged, _ := run(objects.NewDirectory(faulty, "/backup"))
		failed = faulty.Count() >= n
		c.options.Store = objects.NewDirectory(disk.Crash(), "/backup")
		if acknowledged > 0 {
			var err error
			c.repo, err = Open(t.Context(), c.options)
			must(t, err)
			c.catalog = c.load(testTimeline)
			if got := c.restore(c.plan(Target{}))[0]; got != acknowledged && got != acknowledged+6 {
				t.Fatalf("operation %d: restored offset %d after %d was acknowledged", n, got, acknowledged)
			}
		}
		if _, err := run(c.options.Store); err != nil {
			t.Fatalf("operation %d: the backup cannot continue: %v", n, err)
		}
	}
}
