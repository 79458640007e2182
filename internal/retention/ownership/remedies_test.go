package ownership_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// copyTwice stores the secret in an article, and in a chain of two derived topics.
func (f *fixture) copyTwice() {
	f.put("article/17", `{"by": 17, "name": "$"}`)
	f.apply("{kind: source, name: first, topic: first, events: {topic: article}}")
	f.apply("{kind: source, name: second, topic: second, events: {topic: first}}")
	awaitSources()
}

// delayedCopies requests an immediate erasure, and returns the topics for which its receipt advises another one.
func (f *fixture) delayedCopies(byKey bool) string {
	var holders []client.ErasureHolder
	if byKey {
		holders = must(f.db.Erase(f.t.Context(), "article", []string{"17"}, client.EraseOptions{Now: true}))(f.t)[0].Holders
	} else {
		f.erase(client.EraseOwnerOptions{Now: true})
		awaitSources()
		holders = f.receipt().Holders
	}
	var topics []string
	for _, h := range holders {
		if strings.Contains(h.Reason, "repeat the request") {
			topics = append(topics, h.Name)
		}
	}
	return strings.Join(topics, " ")
}

func (f *fixture) awaitCleanFiles() {
	f.t.Helper()
	for range 12 { // rewrites are paced
		awaitSources()
	}
	want(f.t, f.fileWithSecret(), "")
	for _, topic := range []string{"first", "second"} { // the original's rewrite may have cleaned a shared file
		for e, err := range f.db.Erasures(f.t.Context(), topic, "17") {
			want(f.t, must(e, err)(f.t).State, "erased")
		}
	}
}

func TestRepeatedRequestReachesDelayedCopies(t *testing.T) {
	for name, c := range map[string]struct {
		owners                  string
		byKey, reused, detached bool
	}{
		"by key":                     {owners: "key", byKey: true},
		"by key, deleted source":     {owners: "key", byKey: true, detached: true},
		"lookup":                     {owners: "key"},
		"search":                     {owners: "data.by"},
		"reused key":                 {owners: "data.by", reused: true},
		"deleted source":             {owners: "data.by", detached: true},
		"reused key, deleted source": {owners: "data.by", reused: true, detached: true},
	} {
		t.Run(name, func(t *testing.T) {
			onArticles(t, "owners: ["+c.owners+"]", func(t *testing.T, f *fixture) {
				f.copyTwice()
				want(t, f.db.PauseSource(t.Context(), "first", false), nil)
				awaitSources()
				for range 2 {
					want(t, f.delayedCopies(c.byKey), "first second")
				}
				if c.reused {
					f.put("article/17", `{"by": 18}`)
				}
				want(t, f.db.ResumeSource(t.Context(), "first", false), nil)
				awaitSources()
				if c.detached {
					want(t, f.db.DeleteResource(t.Context(), "source", "first"), nil)
				}
				want(t, f.delayedCopies(c.byKey), "")
				f.awaitCleanFiles()
				for _, topic := range []string{"article", "first", "second"} {
					kept := false
					for e, err := range f.db.Read(t.Context(), client.TopicScope(topic), client.ReadOptions{}).All() {
						kept = must(e, err)(t).Type == "Changed"
					}
					want(t, kept, c.reused)
				}
			})
		})
	}
}

func TestImmediateRequestReachesCopiesOfAScheduledOne(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.copyTwice()
		f.erase(client.EraseOwnerOptions{})
		want(t, f.delayedCopies(false), "")
		f.awaitCleanFiles()
	})
}

// Each request stores another batch, and a bystander reuses every key.
func TestRepeatedRequestCoversAllBatchesAndShards(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		f := start(t, []string{"n1", "n2", "n3"})
		f.addShard(3)
		f.apply("{kind: topic, name: article, shards: [1, 2]}\n---\n{kind: topic, name: first, shards: [2]}")
		f.copyTwice()
		keys := []string{"17", "a", "b", "c"}
		for _, key := range keys {
			f.put("article/"+key, `{"by": 17, "name": "$"}`)
			awaitSources()
			f.erase(client.EraseOwnerOptions{})
			awaitSources()
			f.put("article/"+key, `{"by": 18}`)
		}
		want(t, f.delayedCopies(false), "")
		f.awaitCleanFiles()
		for _, topic := range []string{"article", "first", "second"} {
			for _, key := range keys {
				var got []string
				for e, err := range f.db.Erasures(t.Context(), topic, key) {
					got = append(got, must(e, err)(t).State)
				}
				for e, err := range f.db.Read(t.Context(), client.StreamScope(topic, key), client.ReadOptions{}).All() {
					got = append(got, must(e, err)(t).Type)
				}
				want(t, fmt.Sprint(got), "[erased gesta.deleted Changed]")
			}
		}
	})
}
