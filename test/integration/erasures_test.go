package integration

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// personalData is the personal data that the tests put into every string field of an event.
const personalData = "Annabel-Lee-1849"

// TestErasureOnAllReplicas erases a stream while one of three nodes is down. The data must be absent from every file of
// every node after that node returns, and after a corrupt segment is repaired from a peer.
func TestErasureOnAllReplicas(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		people := c.Client("n1")
		ann := client.Event{ID: personalData, Type: "Registered", Data: []byte(`{"name":"` + personalData + `"}`), Tags: []string{personalData}, Metadata: map[string]string{"actor": personalData}}
		if _, err := people.Append(testcluster.Context(t), client.Append{Topic: "customers", Key: "c-1", Events: []client.Event{ann}}); err != nil {
			t.Fatal(err)
		}
		if _, err := people.Append(testcluster.Context(t), client.Append{Topic: "customers", Key: "c-2", Events: []client.Event{{Type: "Registered"}}}); err != nil {
			t.Fatal(err)
		}
		c.awaitDataOnDisk(true, "n1", "n2", "n3")
		c.Crash("n3")
		if _, err := people.Erase(testcluster.Context(t), "customers", []string{"c-1"}, client.EraseOptions{Now: true}); err != nil {
			t.Fatal(err)
		}
		c.awaitDataOnDisk(false, "n1", "n2")
		c.Await("the receipt names only the node that is down", func() bool {
			e := receipt(t, people)
			return e.State == "removed" && len(e.Holders) == 1 && e.Holders[0].Name == "n3"
		})

		c.Start("n3")
		c.Await("the receipt is complete", func() bool { return receipt(t, people).State == "erased" })
		c.awaitDataOnDisk(false, "n1", "n2", "n3")

		c.Crash("n2")
		segments, err := filepath.Glob(filepath.Join(c.Node("n2").Config.Data, "shards", "0001", "*.seg"))
		if err != nil || len(segments) < 2 {
			t.Fatal(segments, err)
		}
		if err := os.Remove(slices.Min(segments)); err != nil {
			t.Fatal(err)
		}
		c.Start("n2")
		c.Await("the receipt is complete after the repair", func() bool { return receipt(t, people).State == "erased" })
		c.awaitDataOnDisk(false, "n1", "n2", "n3")
	})
}

// TestErasureAwaitsOnlyNodesWithCopies stops a node that has no replica of two topics. Only the erasure in the topic
// that once had a view must wait for it.
func TestErasureAwaitsOnlyNodesWithCopies(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.addShards("n1", 2, 1)
		holder, stopped := c.Leader(2), "n3"
		if holder == stopped {
			stopped = "n2"
		}
		group, db := c.Host(holder).Meta(), c.Client(holder)
		view := resource.Item{Kind: resource.KindView, Name: "v", Spec: []byte(`{"topic":"customers"}`)}
		c.Await("the view is applied", func() bool {
			_, _, err := group.ApplyResources(testcluster.Context(t), resource.ChangeSet{Items: []resource.Item{view}, Salt: "x"})
			return err == nil
		})
		c.Await("the view is deleted", func() bool {
			err := db.DeleteResource(testcluster.Context(t), resource.KindView, "v")
			return err == nil || client.CodeOf(err) == client.CodeNotFound
		})
		topics := []string{"customers", "visitors"}
		for _, topic := range topics {
			c.Await("the topic exists", func() bool {
				_, err := group.EnsureTopic(testcluster.Context(t), topic, meta.Layout{Shards: []uint32{2}})
				return err == nil
			})
			appendTo(t, db, topic, "c-1", 0)
		}
		c.Crash(stopped)
		for _, topic := range topics {
			c.Await("the erasure is accepted", func() bool {
				_, err := db.Erase(testcluster.Context(t), topic, []string{"c-1"}, client.EraseOptions{Now: true})
				return err == nil
			})
		}
		await := func(topic, state string, nodes ...string) {
			t.Helper()
			c.Await("the erasure in "+topic+" is "+state, func() bool {
				for e, err := range db.Erasures(testcluster.Context(t), topic, "c-1") {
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
		c.Start(stopped)
		await("customers", "erased")
	})
}

func receipt(t *testing.T, c *client.Client) (found client.Erasure) {
	t.Helper()
	for e, err := range c.Erasures(testcluster.Context(t), "customers", "c-1") {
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
	for _, n := range c.Nodes(names...) {
		awaitPersonalData(c.t, n, held)
	}
}

// awaitPersonalData waits until a file of a node contains the personal data or, if held is false, until none does.
func awaitPersonalData(t *testing.T, n *testcluster.Node, held bool) {
	t.Helper()
	var found []string
	done := func() bool {
		found = filesWith(t, n.Config.Data, personalData)
		if (len(found) > 0) == held {
			return true
		}
		n.Settle() // a search is expensive
		return false
	}
	if !testkit.Poll(done) {
		t.Fatalf("the personal data is in the files %q of node %q", found, n.Name)
	}
}

// filesWith returns the files under dir that contain text.
func filesWith(t *testing.T, dir, text string) (found []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil // the file was removed concurrently
		}
		content, err := testcluster.ReadFile(path)
		if err != nil && !os.IsNotExist(err) {
			return err
		}
		if bytes.Contains(content, []byte(text)) {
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
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		c := n.Client()
		const moves = "kind: source\nname: moves\ntopic: moves\nevents: {topic: customers, types: [Moved], where: data.to != 'Rome'}\n"
		if _, _, err := c.Apply(testcluster.Context(t), []client.Declarations{{Name: "moves.yaml", Text: []byte(moves)}}); err != nil {
			t.Fatal(err)
		}
		for _, to := range []string{"Lisbon", "Porto"} {
			moved := client.Event{Type: "Moved", Data: []byte(`{"to":"` + to + `"}`)}
			if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "customers", Key: "c-1", Events: []client.Event{moved}}); err != nil {
				t.Fatal(err)
			}
		}
		revisions := func() (all []uint64) {
			for e, err := range c.Read(testcluster.Context(t), client.StreamScope("moves", "c-1"), client.ReadOptions{}).All() {
				if err != nil {
					return nil // the topic does not exist yet
				}
				all = append(all, e.Revision)
			}
			return all
		}
		n.Await("the events are derived", func() bool { return slices.Equal(revisions(), []uint64{1, 2}) })
		if _, err := c.Erase(testcluster.Context(t), "customers", []string{"c-1"}, client.EraseOptions{}); err != nil {
			t.Fatal(err)
		}
		n.Await("the derived stream has its tombstone alone", func() bool { return slices.Equal(revisions(), []uint64{3}) })
		if e := receipt(t, c); !slices.ContainsFunc(e.Holders, func(h client.ErasureHolder) bool { return h.Kind == "source" && h.Name == "moves" }) {
			t.Errorf("the receipt does not name the derived topic: %+v", e.Holders)
		}
	})
}

// TestErasureInTables checks that an erasure deletes all of a stream's rows and no others, even though the
// subscriptions' filters would reject a tombstone.
func TestErasureInTables(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		files := &sqlite.Files{Dir: t.TempDir()}
		n := testcluster.StartNode(t, sqliteSinks(files))
		c := n.Client()
		for _, key := range []string{"c-1", "c-2"} {
			for _, to := range []string{"Lisbon", "Porto"} {
				moved := client.Event{Type: "Moved", Data: []byte(`{"to":"` + to + `"}`), Tags: []string{"moves"}}
				if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "customers", Key: key, Events: []client.Event{moved}}); err != nil {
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
				if err := c.WaitForSubscription(testcluster.Context(t), name, ""); err != nil {
					t.Fatal(err)
				}
			}
		}
		for name, spec := range tables {
			applySubscription(t, n, name, `{"topic":"customers",`+spec+`}`)
		}
		follow()
		if _, err := c.Erase(testcluster.Context(t), "customers", []string{"c-1"}, client.EraseOptions{}); err != nil {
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
	})
}
