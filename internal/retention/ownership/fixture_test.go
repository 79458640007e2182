package ownership_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
)

const users = `
kind: ownership
name: user
topics:
  - {topic: user, owners: [key]}
  - {topic: article, owners: [data.by]}
  - {topic: follow, owners: [data.user, data.target]}
  - {topic: order, tag_prefix: "customer:"}
`

// secret is in the events that must be erased.
const secret = "Annabel-Lee-1849"

// fixture is a cluster with the ownership user.
type fixture struct {
	*testcluster.Cluster
	t       *testing.T
	db      *client.Client
	skipped atomic.Int64
}

// Now is the clock of the nodes, which skips the pauses between rewrites.
func (f *fixture) Now() time.Time { return time.Now().Add(time.Duration(f.skipped.Load())) }

func start(t *testing.T, names []string, options ...node.Option) *fixture {
	f := &fixture{Cluster: testcluster.New(t, names...), t: t}
	f.skipped.Store(int64(-1000 * time.Hour)) // the clock must not pass the deadlines of requests
	for _, n := range f.Nodes(names...) {
		n.Options = append(slices.Clone(options), node.WithClock(f))
	}
	f.Start()
	f.db = f.Client()
	f.apply(users)
	return f
}

// onNode runs a test with a single node.
func onNode(t *testing.T, test func(*testing.T, *fixture)) {
	testcluster.Run(t, func(t *testing.T) { test(t, start(t, []string{"n1"})) })
}

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func want[T comparable](t *testing.T, got, expected T) {
	t.Helper()
	if got != expected {
		t.Fatalf("got %v, want %v", got, expected)
	}
}

func codeOf[T any](_ T, err error) client.Code { return client.CodeOf(err) }

func (f *fixture) apply(text string) []client.ResourceEffect {
	f.t.Helper()
	effects, _, err := f.db.Apply(f.t.Context(), []client.Declarations{{Text: []byte(text)}})
	want(f.t, err, nil)
	return effects
}

func (f *fixture) addShard(factor int) {
	must(f.Host("n1").AddShard(f.t.Context(), factor))(f.t)
	for _, n := range f.Running() {
		f.Await("the second shard exists", func() bool { return n.HasShards(2) })
	}
	f.Leader(2)
}

// put appends an event. $ in its data stands for the secret.
func (f *fixture) put(stream, data string, tags ...string) {
	f.t.Helper()
	topic, key, _ := strings.Cut(stream, "/")
	e := client.Event{Type: "Changed", Data: []byte(strings.ReplaceAll(data, "$", secret)), Tags: tags}
	must(f.db.Append(f.t.Context(), client.Append{Topic: topic, Key: key, Events: []client.Event{e}}))(f.t)
}

// streams returns the sorted names of the streams that have an event other than a tombstone.
func (f *fixture) streams() string {
	var all []string
	for _, topic := range []string{"user", "article", "follow", "order"} {
		for e, err := range f.db.Read(f.t.Context(), client.TopicScope(topic), client.ReadOptions{}).All() {
			if client.CodeOf(err) == client.CodeNotFound {
				break
			}
			want(f.t, err, nil)
			if e.Type != "gesta.deleted" {
				all = append(all, topic+"/"+e.Key)
			}
		}
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " ")
}

func (f *fixture) erase(o client.EraseOwnerOptions) client.OwnerErasure {
	f.t.Helper()
	return must(f.db.EraseOwner(f.t.Context(), "user", "17", o))(f.t)
}

// awaitErased waits for the complete receipt, at which point no file may have the secret.
func (f *fixture) awaitErased() (e client.OwnerErasure) {
	f.t.Helper()
	f.Await("the owner is erased", func() bool {
		e = must(f.db.OwnerErasure(f.t.Context(), "user", "17"))(f.t)
		if e.State == "removed" {
			f.skipped.Add(int64(10 * time.Minute))
		}
		return e.State == "erased"
	})
	want(f.t, f.fileWithSecret(), "")
	return e
}

func (f *fixture) fileWithSecret() (found string) {
	for _, n := range f.Running() {
		_ = filepath.WalkDir(n.Config.Data, func(path string, _ fs.DirEntry, _ error) error {
			if content, _ := testcluster.ReadFile(path); bytes.Contains(content, []byte(secret)) { // a file may have been removed
				found = path
			}
			return nil
		})
	}
	return found
}

// totals formats the streams and events of each topic.
func totals(e client.OwnerErasure) string {
	var all []string
	for _, t := range e.Topics {
		all = append(all, fmt.Sprint(t.Streams, "/", t.Events))
	}
	return strings.Join(all, " ")
}
