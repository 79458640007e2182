package integration

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/test/testkit"
)

// personalData is the personal data that the tests put into every string field of an event.
const personalData = "Annabel-Lee-1849"

// TestErasureOnAllReplicas erases a stream while one of three nodes is down. The data must be absent from every file of
// every node after that node returns, and after a corrupt segment is repaired from a peer.
func TestErasureOnAllReplicas(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	people := clientOf(t, c.nodes["n1"])
	ann := client.Event{ID: personalData, Type: "Registered", Data: []byte(`{"name":"` + personalData + `"}`), Tags: []string{personalData}, Metadata: map[string]string{"actor": personalData}}
	if _, err := people.Append(testContext(t), client.Append{Topic: "customers", Key: "c-1", Events: []client.Event{ann}}); err != nil {
		t.Fatal(err)
	}
	if _, err := people.Append(testContext(t), client.Append{Topic: "customers", Key: "c-2", Events: []client.Event{{Type: "Registered"}}}); err != nil {
		t.Fatal(err)
	}
	c.awaitDataOnDisk(true, "n1", "n2", "n3")
	c.kill("n3")
	if _, err := people.Erase(testContext(t), "customers", []string{"c-1"}, client.EraseOptions{Now: true}); err != nil {
		t.Fatal(err)
	}
	c.awaitDataOnDisk(false, "n1", "n2")
	c.waitUntil("the receipt names only the node that is down", func() bool {
		e := receipt(t, people)
		return e.State == "removed" && len(e.Holders) == 1 && e.Holders[0].Name == "n3"
	})

	c.start("n3")
	c.waitUntil("the receipt is complete", func() bool { return receipt(t, people).State == "erased" })
	c.awaitDataOnDisk(false, "n1", "n2", "n3")

	c.kill("n2")
	segments, err := filepath.Glob(filepath.Join(c.conf["n2"].Data, "shards", "0001", "*.seg"))
	if err != nil || len(segments) < 2 {
		t.Fatal(segments, err)
	}
	if err := os.Remove(slices.Min(segments)); err != nil {
		t.Fatal(err)
	}
	c.start("n2")
	c.waitUntil("the receipt is complete after the repair", func() bool { return receipt(t, people).State == "erased" })
	c.awaitDataOnDisk(false, "n1", "n2", "n3")
}

// TestErasureAwaitsOnlyNodesWithCopies stops a node that has no replica of two topics. Only the erasure in the topic
// that once had a view must wait for it.
func TestErasureAwaitsOnlyNodesWithCopies(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testkit.VirtualTime(t, func(t *testing.T) {
		c := unstartedCluster(t, "n1", "n2", "n3")
		c.start("n1", "n2", "n3")
		c.waitUntil("all nodes have joined", func() bool { return c.host("n1").Meta().MemberCount() == 3 })
		c.addShards("n1", 2, 1)
		holder, stopped := c.leader(2), "n3"
		if holder == stopped {
			stopped = "n2"
		}
		group, db := c.host(holder).Meta(), clientOf(t, c.nodes[holder])
		view := resource.Item{Kind: resource.KindView, Name: "v", Spec: []byte(`{"topic":"customers"}`)}
		c.waitUntil("the view is applied", func() bool {
			_, _, err := group.ApplyResources(testContext(t), resource.ChangeSet{Items: []resource.Item{view}, Salt: "x"})
			return err == nil
		})
		c.waitUntil("the view is deleted", func() bool {
			err := db.DeleteResource(testContext(t), resource.KindView, "v")
			return err == nil || client.CodeOf(err) == client.CodeNotFound
		})
		topics := []string{"customers", "visitors"}
		for _, topic := range topics {
			c.waitUntil("the topic exists", func() bool {
				_, err := group.EnsureTopic(testContext(t), topic, meta.Layout{Shards: []uint32{2}})
				return err == nil
			})
			appendTo(t, db, topic, "c-1", 0)
		}
		c.kill(stopped)
		for _, topic := range topics {
			c.waitUntil("the erasure is accepted", func() bool {
				_, err := db.Erase(testContext(t), topic, []string{"c-1"}, client.EraseOptions{Now: true})
				return err == nil
			})
		}
		await := func(topic, state string, nodes ...string) {
			t.Helper()
			c.waitUntil("the erasure in "+topic+" is "+state, func() bool {
				for e, err := range db.Erasures(testContext(t), topic, "c-1") {
					var holders []string
					for _, h := range e.Holders {
						holders = append(holders, h.Name)
					}
					return err == nil && e.State == state && slices.Equal(holders, nodes)
				}
				return false
			})
		}
		await("visitors", "erased")
		await("customers", "removed", stopped)
		c.start(stopped)
		await("customers", "erased")
	})
}

func receipt(t *testing.T, c *client.Client) (found client.Erasure) {
	t.Helper()
	for e, err := range c.Erasures(testContext(t), "customers", "c-1") {
		if err != nil {
			t.Fatal(err)
		}
		found = e
	}
	return found
}

// awaitDataOnDisk waits until the files of every named node contain the personal data or, if held is false, until none
// do.
func (c *testCluster) awaitDataOnDisk(held bool, names ...string) {
	c.t.Helper()
	var last []string
	defer func() {
		if c.t.Failed() {
			c.t.Logf("found in %v", last)
		}
	}()
	c.waitUntil("the files have the expected contents", func() bool {
		last = nil
		for _, name := range names {
			found := filesWith(c.t, c.conf[name].Data, personalData)
			if last = append(last, found...); (len(found) > 0) != held {
				return false
			}
		}
		return true
	})
}

// filesWith returns the files under dir that contain text.
func filesWith(t *testing.T, dir, text string) (found []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil // the file was removed concurrently
		}
		if b, err := os.ReadFile(path); err == nil && bytes.Contains(b, []byte(text)) {
			found = append(found, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// TestErasureInDerivedTopics checks that an erasure propagates to the derived stream, even though the source's filter
// would reject a tombstone.
func TestErasureInDerivedTopics(t *testing.T) {
	t.Parallel()
	n := start(t, testConfig(t, t.TempDir()))
	c := clientOf(t, n)
	const moves = "kind: source\nname: moves\ntopic: moves\nevents: {topic: customers, types: [Moved], where: data.to != 'Rome'}\n"
	if _, _, err := c.Apply(testContext(t), []client.Declarations{{Name: "moves.yaml", Text: []byte(moves)}}); err != nil {
		t.Fatal(err)
	}
	for _, to := range []string{"Lisbon", "Porto"} {
		moved := client.Event{Type: "Moved", Data: []byte(`{"to":"` + to + `"}`)}
		if _, err := c.Append(testContext(t), client.Append{Topic: "customers", Key: "c-1", Events: []client.Event{moved}}); err != nil {
			t.Fatal(err)
		}
	}
	revisions := func() (all []uint64) {
		for e, err := range c.Read(testContext(t), client.StreamScope("moves", "c-1"), client.ReadOptions{}).All() {
			if err != nil {
				return nil // the topic does not exist yet
			}
			all = append(all, e.Revision)
		}
		return all
	}
	wait := func(what string, ok func() bool) {
		t.Helper()
		end, tick := time.After(testTimeout), time.NewTicker(20*time.Millisecond)
		defer tick.Stop()
		for !ok() {
			select {
			case <-tick.C:
			case <-end:
				t.Fatalf("%s: %v", what, revisions())
			}
		}
	}
	wait("the derived events", func() bool { return slices.Equal(revisions(), []uint64{1, 2}) })
	if _, err := c.Erase(testContext(t), "customers", []string{"c-1"}, client.EraseOptions{}); err != nil {
		t.Fatal(err)
	}
	wait("the derived stream has its tombstone alone", func() bool { return slices.Equal(revisions(), []uint64{3}) })
	if e := receipt(t, c); !slices.ContainsFunc(e.Holders, func(h client.ErasureHolder) bool { return h.Kind == "source" && h.Name == "moves" }) {
		t.Errorf("the receipt does not name the derived topic: %+v", e.Holders)
	}
}

// TestErasureInTables checks that an erasure deletes all of a stream's rows and no others, even though the
// subscriptions' filters would reject a tombstone.
func TestErasureInTables(t *testing.T) {
	t.Parallel()
	files := &sqlite.Files{Dir: t.TempDir()}
	n := start(t, testConfig(t, t.TempDir()), sqliteSinks(files))
	c := clientOf(t, n)
	for _, key := range []string{"c-1", "c-2"} {
		for _, to := range []string{"Lisbon", "Porto"} {
			moved := client.Event{Type: "Moved", Data: []byte(`{"to":"` + to + `"}`), Tags: []string{"moves"}}
			if _, err := c.Append(testContext(t), client.Append{Topic: "customers", Key: key, Events: []client.Event{moved}}); err != nil {
				t.Fatal(err)
			}
		}
	}
	tables := map[string]string{
		"moves": `"tags":["moves"],"to":{"sqlite":{"file":"x.db","table":"moves","upsert":{"who":"key","town":"data.to"}}}`,
		"log":   `"types":["Moved"],"where":"data.to != 'Rome'","to":{"sqlite":{"file":"x.db","table":"log"}}`,
	}
	follow := func() {
		t.Helper()
		for name := range tables {
			if err := c.WaitForSubscription(testContext(t), name, ""); err != nil {
				t.Fatal(err)
			}
		}
	}
	for name, spec := range tables {
		applySubscription(t, n, name, `{"topic":"customers",`+spec+`}`)
	}
	follow()
	if _, err := c.Erase(testContext(t), "customers", []string{"c-1"}, client.EraseOptions{}); err != nil {
		t.Fatal(err)
	}
	follow()
	file, err := files.Reader("x.db")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for query, want := range map[string]string{
		"select group_concat(who || ' ' || town, ', ' order by town) from moves":            "c-2 Lisbon, c-2 Porto",
		`select group_concat("key" || ' ' || type, ', ' order by "key", "offset") from log`: "c-1 gesta.deleted, c-2 Moved, c-2 Moved",
	} {
		var got string
		if err := file.QueryRow(query).Scan(&got); err != nil || got != want {
			t.Errorf("%s: %q, %v, want %q", query, got, err, want)
		}
	}
}
