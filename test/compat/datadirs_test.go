package compat

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestDataDirectories checks that a release's data directory opens, has the same contents, and still deduplicates
// repeated requests.
func TestDataDirectories(t *testing.T) {
	forEachReleaseThat(t, anyRelease, func(t *testing.T, r release) {
		for _, name := range []string{"stopped", "killed", "cluster"} {
			t.Run(name, func(t *testing.T) {
				if name == "cluster" {
					testkit.Slow(t, "starts a cluster")
				}
				was, err := readListing(r.path("folders/" + name + ".ndjson"))
				if err != nil {
					t.Fatal(err)
				}
				if name == "cluster" {
					was.ignoreRepeated()
				}
				dir := r.unpack(t, "folders/"+name+".tar.gz")
				testcluster.Run(t, func(t *testing.T) {
					s := open(t, dir, was.newest())
					was.compare(t, s)
					awaitUpgrade(t, s.Client)
				})
			})
		}
	})
}

// TestUpgradeWithoutLostMember starts two of the three nodes of a cluster of 0.1. The record of the third prevents every
// feature level that the current code can serve.
func TestUpgradeWithoutLostMember(t *testing.T) {
	was, err := readListing(release01.path("folders/cluster.ndjson"))
	must(t, err)
	was.ignoreRepeated()
	dir := release01.unpack(t, "folders/cluster.tar.gz")
	must(t, os.RemoveAll(filepath.Join(dir, "n3")))
	testcluster.Run(t, func(t *testing.T) {
		c := addRecordedNodes(t, dir, was.newest())
		started := make(chan error)
		for _, n := range c.Nodes() {
			go func() { started <- n.TryStart(t.Context()) }()
		}
		config := c.Node("n1").Config
		ready := func() (status int, body string) {
			response, err := testcluster.HTTPClient(t).Get("http://" + config.HTTP + "/ready")
			must(t, err)
			defer response.Body.Close()
			text, err := io.ReadAll(response.Body)
			must(t, err)
			return response.StatusCode, string(text)
		}
		<-time.After(time.Minute)
		status, body := ready()
		if status != http.StatusServiceUnavailable || !strings.Contains(body, "gesta cluster remove n3") {
			t.Fatalf("/ready returns %d %s, want 503 and the command that removes n3", status, body)
		}

		operator := testcluster.NewClient(t, client.Options{Addrs: []string{config.GRPC}})
		must(t, operator.RemoveNode(t.Context(), "n3"))
		must(t, errorsOf(<-started, <-started))
		testkit.Eventually(t, "the node is ready", func() bool {
			status, _ := ready()
			return status == http.StatusOK
		})
		s := newSeeder(t, c)
		was.compare(t, s)
		awaitUpgrade(t, s.Client)
	})
}

func unpackArchive(t *testing.T, archive, dir string) {
	f, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	packed, err := gzip.NewReader(f)
	if err == nil {
		err = unpack(tar.NewReader(packed), dir)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// open starts the nodes of a recorded directory.
func open(t *testing.T, dir string, newest time.Time) *seeder {
	t.Helper()
	c := addRecordedNodes(t, dir, newest)
	c.Launch()
	return newSeeder(t, c)
}

func newSeeder(t *testing.T, c *testcluster.Cluster) *seeder {
	return &seeder{c.Client(), c.Nodes()[0].HTTPAddr(), testcluster.HTTPClient(t)}
}

// addRecordedNodes returns a cluster of the nodes that have a directory in dir, at their recorded addresses. It requires
// virtual time, and advances it to the time of recording, because the deduplication window is one day.
func addRecordedNodes(t *testing.T, dir string, newest time.Time) *testcluster.Cluster {
	t.Helper()
	if !testkit.IsVirtual(t) {
		t.Fatal("open a recorded directory inside testcluster.Run")
	}
	members := []member{{ID: "n1"}}
	if text, err := os.ReadFile(filepath.Join(dir, "nodes.json")); err == nil {
		members = nil
		if err := json.Unmarshal(text, &members); err != nil {
			t.Fatal(err)
		}
	}
	<-time.After(time.Until(newest))
	c := testcluster.New(t)
	defaults := node.DefaultConfig()
	for _, m := range members {
		if _, err := os.Stat(filepath.Join(dir, m.ID)); err != nil {
			continue
		}
		config := &c.Add(m.ID).Config
		config.Data = filepath.Join(dir, m.ID)
		config.Limits = defaults.Limits
		config.Cluster.NodeID = defaults.Cluster.NodeID // the directory has the name
		config.Cluster.PeerListen = m.Peer
	}
	return c
}

// startNode starts a single node without connectors or views in this process.
func startNode(t *testing.T, data string) *testcluster.Node {
	config := testcluster.DefaultConfig(t)
	config.Data, config.Limits = data, node.DefaultConfig().Limits
	n := testcluster.NewNode(t, config)
	n.Start()
	return n
}

// testTimeout bounds the wait for operations that normally take a second or two.
const testTimeout = time.Minute

type member struct{ ID, Peer string }

// offsetClock is a clock that read base at the real time began.
type offsetClock struct{ base, began time.Time }

func (s *offsetClock) Now() time.Time { return s.base.Add(time.Since(s.began)) }

// newest returns the recorded time of the latest event.
func (l listing) newest() (at time.Time) {
	for _, line := range l {
		if e, ok := line["event"].(map[string]any); ok {
			if recorded, err := time.Parse(time.RFC3339Nano, e["recorded"].(string)); err == nil && recorded.After(at) {
				at = recorded
			}
		}
	}
	return at
}

// ignoreRepeated removes the repeated flags from the recorded responses. Leaders move while a cluster starts, and a node
// that has resent an append does not report it as a duplicate. The offsets still prove that nothing was written again.
func (l listing) ignoreRepeated() {
	var remove func(any)
	remove = func(v any) {
		switch v := v.(type) {
		case map[string]any:
			delete(v, "repeated")
			for _, member := range v {
				remove(member)
			}
		case []any:
			for _, element := range v {
				remove(element)
			}
		}
	}
	for _, line := range l {
		remove(line["answer"])
	}
}

// compare checks that the current code returns the recorded contents of the directory.
func (l listing) compare(t *testing.T, s *seeder) {
	serveTally(t, s.Client)
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	is, err := s.list(ctx, l.cursor())
	if err != nil {
		t.Fatal(err)
	}
	for _, was := range l {
		for len(is) > 0 && is[0].loadEvent() != nil && firstDifference("", map[string]any(was), map[string]any(is[0])) != "" {
			is = is[1:] // written but not acknowledged when the server was killed
		}
		if len(is) == 0 {
			t.Fatalf("this line and all later ones are missing: %s", jsonText(was))
		}
		if reason := firstDifference("", map[string]any(was), map[string]any(is[0])); reason != "" {
			t.Fatalf("%s\nrecorded: %s\ncurrent:  %s", reason, jsonText(was), jsonText(is[0]))
		}
		is = is[1:]
	}
	if len(is) > 0 && is[0].loadEvent() == nil {
		t.Errorf("%d unexpected lines, starting with %s", len(is), jsonText(is[0]))
	}
	for e := range l.loadEvents() {
		id := e["id"].(string)
		again, err := s.Append(ctx, client.Append{Topic: loadTopic, Key: e["key"].(string), Events: []client.Event{{ID: id, Type: "Loaded", Data: []byte(id)}}})
		if err != nil || !again.Repeated || fmt.Sprint(again.Streams[0].FirstRevision) != fmt.Sprint(e["revision"]) {
			t.Fatalf("%s was appended again: %+v, %v", jsonText(e), again, err)
		}
	}
}

// cursor returns the position of the release's cursor.
func (l listing) cursor() string {
	for _, line := range l {
		if c, ok := line["cursor"].(map[string]any); ok {
			return c["position"].(string)
		}
	}
	return ""
}
