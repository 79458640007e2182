package queries

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/internal/view/feed"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// growingCluster is a single node that others join.
type growingCluster struct {
	*testcluster.Cluster
	t     *testing.T
	ca    *testkit.CA
	first *builder
}

// builder is a node whose views a test can pause. Its client has the admin token.
type builder struct {
	*fixture
	paused atomic.Bool
	// refuses makes the node refuse forwarded queries, as one without views does. received counts them.
	refuses  atomic.Bool
	received atomic.Int64
	// asksLeader makes the node obtain positions from the leader, although it reads from its own replica.
	asksLeader atomic.Bool
}

func runGrowing(t *testing.T, test func(*testing.T, *growingCluster)) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := &growingCluster{Cluster: testcluster.New(t, "n1"), t: t, ca: testkit.NewCA(t), first: &builder{}}
		c.start(c.first, c.Node("n1"))
		c.first.apply(loansView + "history: true")
		c.first.put("loan", "l-1", `{"member": "ann", "title": "Emma", "fine": 9.50, "barcode": "private"}`)
		c.first.as("", "").want("Emma", titleOfLoan)
		test(t, c)
	})
}

func (c *growingCluster) start(b *builder, n *testcluster.Node) {
	config := &n.Config.Cluster
	config.PeerCA = c.ca.File
	config.PeerCert, config.PeerKey = c.ca.Sign(&x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	n.Options = []node.Option{node.WithViews(b.startViews), node.WithPeerFault(b.receive)}
	c.Start(n.Name)
	b.fixture = connect(c.t, n, n.Internals().AdminToken)
}

// join starts a new node, whose views are paused.
func (c *growingCluster) join(n *testcluster.Node) *builder {
	b := &builder{}
	b.paused.Store(true)
	n.Config.Cluster.Join = c.first.node.Config.Cluster.PeerListen
	check(c.t, c.first.AddNode(c.t.Context(), n.Name, n.Config.Cluster.PeerListen))
	c.start(b, n)
	return b
}

func (b *builder) startViews(h *node.ViewHost) (node.ViewService, error) {
	h.CheckSpace = func() error {
		if b.paused.Load() {
			return errs.New(errs.NoSpace, "the test has paused the views")
		}
		return nil
	}
	local := h.Feed.Local
	h.Feed = &feed.Feed{Others: h.Feed.Others, Local: func(shard uint32) feed.Replica {
		if b.asksLeader.Load() {
			return nil
		}
		return local(shard)
	}}
	return viewnode.Start(h)
}

func (b *builder) receive(method string) error {
	if method != "views/query" {
		return nil
	}
	b.received.Add(1)
	if b.refuses.Load() {
		return errs.New(errs.Unsupported, "unknown method")
	}
	return nil
}

// as returns a caller that reaches only this node, and never retries.
func (b *builder) as(token, tables string) *build {
	caller := b.withTables(tables)
	caller.token = token
	return caller
}

// loseViews makes the node replace the file of its views, and pauses the rebuild.
func (b *builder) loseViews() {
	b.paused.Store(true)
	check(b.t, os.Rename(filepath.Join(b.node.Config.Data, "views"), filepath.Join(b.t.TempDir(), "lost")))
}

func (b *builder) isBuilding() bool {
	s := must(b.node.PinnedClient().Status(b.t.Context()))(b.t)
	return strings.Contains(fmt.Sprint(s.Reasons), "building")
}

func (b *builder) finishBuild() {
	b.node.Await("the status shows the build", b.isBuilding)
	b.paused.Store(false)
	b.node.Await("the build has ended", func() bool { return !b.isBuilding() })
}

// responses describes all parts of a result, and its error.
func (b *build) responses(q *gestav1.QueryRequest) (all string) {
	for stream := b.open(q); ; {
		r, err := stream.Recv()
		if err != nil {
			return all + fmt.Sprint(err, status.Convert(err).Details())
		}
		all += r.String()
	}
}

const titleOfLoan = "select title from loans where key = 'l-1'"

func TestForwardedQueriesEqualLocalOnes(t *testing.T) {
	runGrowing(t, func(t *testing.T, c *growingCluster) {
		first := c.first
		past := first.put("loan", "l-2", `{"title": "Dune"}`)
		first.put("salary", "ann", `{"amount": 5}`)
		latest := first.put("loan", "l-2", `{"title": "Ulysses"}`)
		first.apply(salariesView + "\n---\n" + strings.ReplaceAll(queryRule, "reader", "analyst") + "\n---\n" + readerRule)
		started := first.startBuild(labeledLoans("own"))
		tokens := map[string]string{"anonymous": ""}
		for _, name := range []string{"reader", "analyst", "stranger"} {
			tokens[name] = must(first.CreateToken(t.Context(), name, 0))(t).Secret
		}
		must(first.EnableAccessControl(t.Context(), 0, true))(t)
		second := c.join(c.Add("n2"))
		second.as(tokens["reader"], "").want("Emma", titleOfLoan)
		c.Settle()

		compare := func(name string, local, forwarded *build) {
			for _, q := range []*gestav1.QueryRequest{
				{Sql: "select * from loans"},
				{Sql: "select * from loans", At: "pos:" + past},
				{Sql: "select * from loans", After: latest},
				{Sql: "select * from loans_history"},
				{Sql: "select key from loans_search('emma')"},
				{Sql: "select amount from salaries"},
				{Sql: "select e.topic, e.key from loans, events e where loans.key = 'l-1'"},
				{Sql: "select fine * 2 from loans", Typed: true},
				{Sql: "select key from loans where fine > 'x'"},
				{Sql: "select key from loans where fine > 'x'", Strict: true},
				{Sql: "select json(key) from loans"},
				{Sql: "select titel from loans"},
				{Sql: "select printf('%.300000c', 'x') from loans"},
				byKey("select revision from loans where key = ?", "l-2"),
			} {
				if got, want := forwarded.responses(q), local.responses(q); got != want {
					t.Errorf("%v as %s:\n got %.1000s\nwant %.1000s", q, name, got, want)
				}
			}
		}
		for name, token := range tokens {
			compare(name, first.as(token, ""), second.as(token, ""))
		}
		compare("a build", first.as(tokens["reader"], started.tables), second.as(tokens["reader"], started.tables))
		compare("admin", first.as(first.node.Internals().AdminToken, ""), second.as(second.node.Internals().AdminToken, ""))
		second.as(tokens["analyst"], "").want("null", "select typeof(_error) from loans where key = 'l-1'")
		second.as(tokens["reader"], started.tables).want("own", "select label from loans")
	})
}

func TestNodeForwardsOnlyDuringBuilds(t *testing.T) {
	runGrowing(t, func(t *testing.T, c *growingCluster) {
		second := c.join(c.Add("n2"))
		caller := second.as("", "")
		wantForwarded := func(want int64) {
			t.Helper()
			before := c.first.received.Load()
			for i := range 5 {
				c.first.put("loan", "l-1", fmt.Sprintf(`{"title": "%d"}`, i))
				caller.want(fmt.Sprint(i), titleOfLoan)
			}
			if got := c.first.received.Load() - before; got != want {
				t.Fatalf("five lookups took %d calls to the other node, want %d", got, want)
			}
		}
		wantForwarded(5)
		if got := caller.responses(&gestav1.QueryRequest{Sql: countLoans, Stale: true}); !strings.Contains(got, "view_incomplete") {
			t.Errorf("a stale query got %s, want the warning view_incomplete", got)
		}
		second.finishBuild()
		wantForwarded(0)

		second.loseViews()
		wantForwarded(5)
		second.finishBuild()
		wantForwarded(0)
	})
}

func TestQueryWaitsIfNoNodeCanAnswer(t *testing.T) {
	runGrowing(t, func(t *testing.T, c *growingCluster) {
		second, third := c.join(c.Add("n2")), c.join(c.Add("n3"))
		c.AwaitVoters(1, "n1", "n2", "n3")
		c.Settle()
		caller := second.as("", "")
		for range 4 {
			caller.want("Emma", titleOfLoan)
		}
		if got := fmt.Sprint(c.first.received.Load(), second.received.Load(), third.received.Load()); got != "4 0 2" {
			t.Errorf("the nodes received %s queries, want 4 0 2", got)
		}

		c.first.refuses.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := must(caller.queries.Query(ctx, &gestav1.QueryRequest{Sql: titleOfLoan}))(t).Recv()
		if status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "the test has paused the views") {
			t.Errorf("got %v, want the cause of the node's own build", err)
		}
		before := third.received.Load()
		waiting := caller.open(&gestav1.QueryRequest{Sql: titleOfLoan})
		c.Await("the third node has declined", func() bool { return third.received.Load() > before+1 })
		third.finishBuild()
		if got := firstText(must(waiting.Recv())(t)); got != "Emma" {
			t.Errorf("the waiting query got %q, want Emma", got)
		}

		const size = 5_000_000
		before = third.received.Load()
		large := caller.open(&gestav1.QueryRequest{Sql: "select zeroblob(1000000) from loans, json_each('[1, 2, 3, 4, 5]')"})
		c.Settle()
		second.finishBuild()
		if got, calls := blobBytes(t, large), third.received.Load()-before; got != size || calls != 1 {
			t.Errorf("the large result has %d bytes after %d calls, want %d after 1", got, calls, size)
		}
	})
}

func blobBytes(t *testing.T, stream gestav1.Queries_QueryClient) (size int) {
	for {
		r, err := stream.Recv()
		if err == io.EOF {
			return size
		}
		check(t, err)
		for _, row := range r.Rows {
			size += len(row.Values[0].GetBlob())
		}
	}
}

// blockingFS blocks the writes that contain a text until done is closed.
type blockingFS struct {
	vfs.FS
	text string
	done <-chan struct{}
}

type blockingFile struct {
	vfs.File
	text string
	done <-chan struct{}
}

func (s blockingFS) Create(name string) (vfs.File, error) { return s.wrap(s.FS.Create(name)) }
func (s blockingFS) Open(name string) (vfs.File, error)   { return s.wrap(s.FS.Open(name)) }

func (s blockingFS) wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return blockingFile{f, s.text, s.done}, nil
}

func (f blockingFile) WriteAt(b []byte, offset int64) (int, error) {
	if strings.Contains(string(b), f.text) {
		<-f.done
	}
	return f.File.WriteAt(b, offset)
}

func TestNodeAnswersWhileItCopiesTheLog(t *testing.T) {
	runGrowing(t, func(t *testing.T, c *growingCluster) {
		copying, finishCopy := context.WithCancel(t.Context())
		defer finishCopy()
		n := c.Add("n2")
		n.WrapFS = func(fs vfs.FS) vfs.FS { return blockingFS{fs, "Emma", copying.Done()} }
		second := c.join(n)
		c.Await("the node has a replica", func() bool { return n.Host().Local(1) != nil })
		caller := second.as("", "")
		wantWrite := func(title string) {
			t.Helper()
			c.first.put("loan", "l-1", fmt.Sprintf(`{"title": %q}`, title))
			caller.want(title, titleOfLoan)
			caller.want(title, "select data ->> 'title' from events where topic = 'loan' and key = 'l-1' order by offset desc")
			must(n.PinnedClient().Head(t.Context(), "loan", "l-1"))(t)
		}
		wantWrite("Dune")
		second.finishBuild()
		wantWrite("Ulysses")
		if offset := n.Host().Local(1).Status().LastEvent; offset != 0 {
			t.Fatalf("the replica has reached offset %d, although its disk is blocked", offset)
		}
		finishCopy()
		c.Await("the node reads from its replica", func() bool { return n.Host().Readable(1) != nil })
		wantWrite("Walden")
	})
}

func TestPeerWithOlderRulesDoesNotAnswer(t *testing.T) {
	runGrowing(t, func(t *testing.T, c *growingCluster) {
		first := c.first
		written := first.put("salary", "ann", "{}")
		first.apply(strings.Replace(readerRule, "[loan]", "[loan, salary]", 1))
		reader := first.as(must(first.CreateToken(t.Context(), "reader", 0))(t).Secret, "")
		lagging, catchUp := context.WithCancel(t.Context())
		defer catchUp()
		n := c.Add("n2")
		n.WrapFS = func(fs vfs.FS) vfs.FS { return blockingFS{fs, "blocked-rule", lagging.Done()} }
		second := c.join(n)
		second.finishBuild()
		must(first.EnableAccessControl(t.Context(), 0, true))(t)
		first.loseViews()
		c.Settle()
		const salaries = "select '' || count(*) from loans, events where topic like 'sal%'"
		reader.want("1", salaries)

		first.apply(readerRule + "\n---\n" + strings.Replace(readerRule, "name: reader", "name: blocked-rule", 1))
		before := second.received.Load()
		// With after, the query itself does not wait for the peer's metadata.
		waiting := reader.open(&gestav1.QueryRequest{Sql: salaries, After: written})
		c.Await("the peer has declined", func() bool { return second.received.Load() > before+1 })
		catchUp()
		if got := firstText(must(waiting.Recv())(t)); got != "0" {
			t.Errorf("after the revocation, the reader sees %s salaries, want 0", got)
		}
	})
}

// aheadOfReads reports an end of the log that reads may not have reached, as a leader does for a new replica.
type aheadOfReads struct {
	feed.Replica
	end *atomic.Uint64
}

func (r aheadOfReads) End(ctx context.Context, stale bool) (position.Position, uint64, error) {
	end, removal, err := r.Replica.End(ctx, stale)
	end.Offset = max(end.Offset, r.end.Load())
	return end, removal, err
}

func TestBuildDoesNotEndOnLaggingReplica(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		var end atomic.Uint64
		end.Store(1000)
		b := &builder{fixture: start(t, node.WithViews(func(h *node.ViewHost) (node.ViewService, error) {
			local := h.Feed.Local
			h.Feed = &feed.Feed{Local: func(shard uint32) feed.Replica { return aheadOfReads{local(shard), &end} }}
			return viewnode.Start(h)
		}))}
		b.put("loan", "l-1", `{"title": "Emma"}`)
		b.apply(loansView)
		b.node.Settle()
		if !b.isBuilding() {
			t.Error("the build has ended before the end of the leader's log")
		}
		end.Store(0)
		b.as("", "").want("Emma", titleOfLoan)
	})
}

// A learner's node can obtain a position from the leader, and then change to its own replica.
func TestPastEventsWaitForALaggingReplica(t *testing.T) {
	runGrowing(t, func(t *testing.T, c *growingCluster) {
		lagging, catchUp := context.WithCancel(t.Context())
		defer catchUp()
		n := c.Add("n2")
		n.WrapFS = func(fs vfs.FS) vfs.FS { return blockingFS{fs, "Dune", lagging.Done()} }
		second := c.join(n)
		second.finishBuild()
		c.Await("the node reads from its replica", func() bool { return n.Host().Readable(1) != nil })
		second.asksLeader.Store(true)
		c.first.put("loan", "l-2", `{"title": "Dune"}`)
		at := moment()
		c.first.put("loan", "l-3", "{}")

		const count = "select '' || count(title) from (select data ->> 'title' as title from events where topic = 'loan')"
		waiting := second.as("", "").open(&gestav1.QueryRequest{Sql: count, At: at})
		time.AfterFunc(time.Second, catchUp)
		if got := firstText(must(waiting.Recv())(t)); got != "2" {
			t.Errorf("got %s events, want 2", got)
		}
	})
}

func TestQueryOfACorruptPageIsForwarded(t *testing.T) {
	runGrowing(t, func(t *testing.T, c *growingCluster) {
		second := c.join(c.Add("n2"))
		second.finishBuild()
		c.Settle()
		second.paused.Store(true)
		synctest.Wait() // until nothing writes to the files
		database := must(filepath.Glob(filepath.Join(second.node.Config.Data, "views", "*.db")))(t)[0]
		for _, path := range []string{database, database + "-wal"} {
			content := must(os.ReadFile(path))(t)
			check(t, os.WriteFile(path, bytes.ReplaceAll(content, []byte("Emma"), []byte("Emmy")), 0o600))
		}
		second.as("", "").want("Emma", titleOfLoan)
		second.finishBuild()
		second.as("", "").want("Emma", titleOfLoan)
		if got := c.first.received.Load(); got != 1 {
			t.Errorf("%d queries were forwarded, want 1", got)
		}
	})
}
