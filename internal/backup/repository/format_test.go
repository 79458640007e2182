package repository

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

var writeSamples = flag.Bool("write-samples", false, "write the missing sample repositories in testdata")

// sampleCluster returns a cluster whose backup uses every part of the format, and two of its restorable times.
func sampleCluster(t testing.TB, key string) (c *cluster, early, late time.Time) {
	c = newCluster(t, 2, key)
	s := c.shards[0]
	c.write(s, 10)
	early = c.ship()
	c.commit(Checkpoint{CreatePoints: []string{"early"}})
	c.erase(s, c.write(s, 2))
	c.trim(s)
	c.skew = day
	c.write(c.shards[1], 1)
	c.skew = 0
	c.commit(Checkpoint{Erasures: []Erasure{{Shard: 1, Erasure: event.Erasure{Topic: "users", Key: "ann", End: 2, Requested: c.now}}}})
	c.ship()
	c.idle(time.Hour, time.Hour, Policy{Window: day, Monthly: 1})
	c.write(s, 1)
	return c, early, c.ship()
}

// TestSamplesStayReadable restores repositories that earlier versions wrote. Never change or delete a sample.
func TestSamplesStayReadable(t *testing.T) {
	for name, key := range map[string]string{"v1": "", "v1-encrypted": testKey} {
		t.Run(name, func(t *testing.T) {
			if key != "" {
				testkit.Slow(t, "derives a key with scrypt")
			}
			c, early, late := sampleCluster(t, "")
			dir := filepath.Join("testdata", name)
			if _, err := os.Stat(dir); err != nil && *writeSamples {
				writeSample(t, dir, key)
			}
			var err error
			c.repo, err = Open(t.Context(), Options{Store: objects.NewDirectory(vfs.OS(), dir), Key: key})
			must(t, err)
			want := c.catalog
			c.catalog = c.load(testTimeline)
			c.wantOffsets(Target{Point: "early"}, 10, 0)
			c.wantOffsets(Target{Point: "monthly-2026-01"}, 14, 1)
			c.wantOffsets(Target{Time: early}, 10, 0)
			c.wantOffsets(Target{Time: late}, 15, 1)
			if got := c.catalog.Ranges(); len(got) != 2 || !slices.Equal(got, want.Ranges()) || !reflect.DeepEqual(c.catalog.Erasures, want.Erasures) {
				t.Errorf("the sample has the ranges %v and the erasures %v", got, c.catalog.Erasures)
			}
			v, err := c.repo.Verify(t.Context(), c.catalog, VerifyOptions{All: true})
			if must(t, err); len(v.Problems) > 0 {
				t.Error(v.Problems)
			}
		})
	}
}

func writeSample(t *testing.T, dir, key string) {
	c, _, _ := sampleCluster(t, key)
	for _, key := range c.store.Keys() {
		stored, err := c.store.Get(t.Context(), key)
		must(t, err)
		must(t, objects.NewDirectory(vfs.OS(), dir).Put(t.Context(), key, stored))
	}
}

func FuzzChunk(f *testing.F) {
	c, _, _ := sampleCluster(f, "")
	f.Add(encodeChunk(c.shards[1].id, c.shards[1].entries))
	f.Fuzz(func(t *testing.T, content []byte) {
		if chain, entries, err := decodeChunk(content); err == nil {
			if spanOf(entries).First == 0 || !bytes.Equal(encodeChunk(chain, entries), content) {
				t.Error("the chunk does not encode to its input")
			}
		}
	})
}

func FuzzStoredObject(f *testing.F) {
	repo := newRepository(Options{})
	f.Add([]byte(`{"format":1,"id":"1","origin":"origin"}`))
	f.Add(repo.compress(nil, []byte(`{"sequence":1,"inventory":[{"parts":[{"size":1}]}]}`)))
	f.Fuzz(func(_ *testing.T, stored []byte) {
		_, _ = parseDescriptor(stored)
		_, _ = repo.decodeDocument("key", stored, &catalogDocument{})
	})
}

// FuzzCatalog checks that no inventory or checkpoint that the loader accepts makes planning or expiry panic or hang.
func FuzzCatalog(f *testing.F) {
	c, _, _ := sampleCluster(f, "")
	c.write(c.shards[0], 10)
	inventory, _ := json.Marshal(inventoryDocument{c.catalog.Chains, c.catalog.Metas, c.catalog.Cursors, c.catalog.Points, c.catalog.Erasures, c.catalog.garbage, c.catalog.Owners})
	checkpoint, _ := json.Marshal(checkpointDocument{Sequence: 1, Time: c.now, Checkpoint: c.upload()})
	f.Add(inventory, checkpoint)
	f.Fuzz(func(_ *testing.T, inventory, checkpoint []byte) {
		catalog := &Catalog{Timeline: Timeline{ID: testTimeline}}
		var d checkpointDocument
		if catalog.parseInventory(inventory, nil) != nil || json.Unmarshal(checkpoint, &d) != nil || catalog.apply(&d, Hash{}) != nil {
			return
		}
		for _, target := range []Target{{}, {EachShardLatest: true}, {Point: "early"}, {Time: d.Time}} {
			_, _ = catalog.Plan(target)
		}
		if ranges := catalog.Ranges(); len(ranges) > 0 {
			needs := catalog.neededObjects(ranges[len(ranges)-1].To, nil)
			for _, chain := range catalog.Chains {
				needs.rewrites(chain)
			}
		}
	})
}
