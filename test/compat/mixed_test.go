package compat

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
)

// pipelines are a source and two subscriptions that read the load during a rolling upgrade. The source writes to
// another shard, and the SQLite file is on one node, so that their work crosses nodes.
type pipelines struct {
	w   *workload
	f   *localcluster.Fleet
	dir string

	backupDir string

	mu       sync.Mutex
	consumed map[string]bool // by stream and id
}

const pipelineResources = `
{kind: topic, name: copies, shards: [%d]}
---
{kind: source, name: copies, topic: copies, events: {topic: load}}
---
{kind: subscription, name: table, topic: load, to: {sqlite: {file: load.db, node_id: n2, table: load}}}
---
{kind: subscription, name: consumed, topic: load, from: start, to: {consumers: {ack_timeout: 2s}}}
---
{kind: schema, name: loaded, topic: load, type: Loaded, versions: {0: {json: {type: number}}}}
`

// backupAndPlanner places the senders of actions on another shard than their targets.
const backupAndPlanner = `
{kind: backup, name: local, to: {directory: %q}}
---
{kind: topic, name: planner, shards: [%d]}
`

const loadViews = `
{kind: view, name: loaded, topic: load, per_event: true, columns: {event: id}, search: [event]}
---
{kind: view, name: tallies, topic: tally, with_state: true, columns: {amount: state.Sum}}
`

// startPipelines applies the resources and consumes until the test ends. dir contains the nodes' data directories.
func startPipelines(t *testing.T, ctx context.Context, w *workload, f *localcluster.Fleet, dir string) *pipelines {
	p := &pipelines{w: w, f: f, dir: dir, backupDir: filepath.Join(dir, "backup"), consumed: map[string]bool{}}
	shard, err := w.c.AddShard(ctx, 0)
	must(t, err)
	gesta(t, f.Addrs()[0], fmt.Sprintf(pipelineResources, shard.Shard), "apply", "-")
	must(t, os.Mkdir(p.backupDir, 0o755))
	gesta(t, f.Addrs()[0], fmt.Sprintf(backupAndPlanner, p.backupDir, shard.Shard), "apply", "-")
	serveTally(t, w.c, planner)
	gesta(t, f.Addrs()[0], loadViews, "apply", "-")
	ctx, stop := context.WithCancel(ctx)
	var consumer sync.WaitGroup
	consumer.Go(func() {
		err := w.c.Subscribe(ctx, "consumed", func(_ context.Context, d *client.Delivery) error {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.consumed[d.Key+"/"+d.ID] = true
			return nil
		}, client.SubscribeOptions{Concurrency: 8})
		if ctx.Err() == nil {
			t.Errorf("the consumer stopped: %v", err)
		}
	})
	t.Cleanup(func() { stop(); consumer.Wait() })
	return p
}

// moveLeadership moves the leadership of all groups to leader, and sends to other, which runs the other version, the
// requests that it must forward to the leader or collect from all nodes.
func (p *pipelines) moveLeadership(t *testing.T, ctx context.Context, leader, other *localcluster.Node) {
	t.Helper()
	until(t, ctx, leader.ID+" leads all groups", func() bool {
		status, err := p.w.c.Cluster(ctx)
		leads := err == nil
		for _, g := range status.Groups {
			if g.Leader != leader.ID {
				leads = false
				_ = p.w.c.TransferShard(ctx, g.Shard, leader.ID) // retried until it has taken effect
			}
		}
		return leads
	})
	p.w.awaitProgress(t, ctx, leader.ID+" led all groups")

	c, name := dialOnly(t, other), leader.ID+"-"+other.ID
	subscriber := fmt.Sprintf("{kind: subscription, name: %s, topic: load, from: end}", name)
	gesta(t, other.GRPC, subscriber, "apply", "-")
	awaitDelivery(t, other.GRPC, "table")
	for _, args := range [][]string{
		{"subscriptions", "describe", "consumed"}, {"sources", "describe", "copies"},
		{"schemas", "describe", "loaded"}, {"topics", "describe", loadTopic}, {"access", "status"}, {"tokens", "create", name},
		{"append", "people/" + name, "Seen"}, {"erase", "people/" + name, "--yes"}, {"erasures", "people/" + name},
		{"delete", "subscription", name},
	} {
		gesta(t, other.GRPC, "", args...)
	}
	p.useActionsAndBackup(t, ctx, other, name)
	transact(t, ctx, c, name)
	expectCount(t, ctx, c, fmt.Sprintf("select sum(amount) from tallies where key glob '%s-[ab]'", name), 2)
	gesta(t, other.GRPC, "", "views", "describe", "loaded")
	until(t, ctx, other.ID+" has the health reports of all nodes", func() bool {
		status, err := c.Cluster(ctx)
		return err == nil && !slices.ContainsFunc(status.Nodes, func(n client.ClusterNode) bool {
			return n.Version == "" || n.DiskFreeBytes == 0 || len(n.Replicas) != len(status.Groups)
		})
	})

	// The new replicas of a shard with sealed segments receive them from the leader.
	for _, replicas := range []string{"1", "3"} {
		gesta(t, other.GRPC, "", "shards", "replicate", fmt.Sprint(p.w.beats.shard), replicas)
	}
	must(t, p.f.WaitStable(ctx))
}

// useActionsAndBackup delivers an action, fires a timer and creates a restore point through one node.
func (p *pipelines) useActionsAndBackup(t *testing.T, ctx context.Context, through *localcluster.Node, name string) {
	sender := "planner/" + name
	for _, args := range [][]string{
		{"send", sender, "Plan", `{"N":1}`}, {"send", sender, "Plan", `{"N":2,"Timer":"later","Year":2100}`},
		{"timers", "list", sender}, {"timers", "fire", sender, "later"}, {"actions", "list"}, {"entities", "list"},
		{"backup", "create", name}, {"backup", "status"}, {"backup", "list"},
	} {
		gesta(t, through.GRPC, "", args...)
	}
	until(t, ctx, "both actions of "+sender+" are delivered", func() bool {
		state, _, err := tally.State(ctx, p.w.c, name)
		return err == nil && state.Sum == 3
	})
}

// transact adds 1 to two tallies in a transaction, and checks that a commit with an unmet guard is refused.
func transact(t *testing.T, ctx context.Context, c *client.Client, name string) {
	t.Helper()
	transaction := client.Transaction{ID: name}
	for _, key := range []string{name + "-a", name + "-b"} {
		command, err := tally.Command(key, add{1})
		must(t, err)
		transaction.Commands = append(transaction.Commands, command)
	}
	_, err := c.Transact(ctx, transaction)
	must(t, err)
	guarded := client.Append{Topic: tally.Kind, Key: name + "-a", Events: []client.Event{{Type: "Added"}}}
	if _, err := c.Append(ctx, guarded, client.Guard(tally.Kind, "none", client.Exists())); client.CodeOf(err) != client.CodeConflict {
		t.Errorf("a commit with an unmet guard: got %v, want a conflict", err)
	}
}

// expectCount checks the result of a query that returns one integer.
func expectCount(t *testing.T, ctx context.Context, c *client.Client, query string, want int) {
	t.Helper()
	result, err := c.Query(ctx, client.Query{SQL: query})
	must(t, err)
	if got := result.Rows[0][0]; got != int64(want) {
		t.Errorf("%s: got %v, want %d", query, got, want)
	}
}

// awaitDelivery waits until a subscription on a released server has caught up. Such a server may report not_found while
// the subscription is being created or started.
func awaitDelivery(t *testing.T, addr, name string) {
	t.Helper()
	const exitNotFound = 6
	ctx, cancel := context.WithTimeout(t.Context(), 2*testTimeout)
	defer cancel()
	until(t, ctx, "subscription "+name+" has started", func() bool {
		r := execute(t, inProcess, []string{"GESTA_ADDR=" + addr}, "", "subscriptions", "wait", name, "--timeout", testTimeout.String())
		if r.exit != 0 && r.exit != exitNotFound {
			t.Fatalf("waiting for subscription %s at %s: exit code %d\n%s", name, addr, r.exit, r.stderr)
		}
		return r.exit == 0
	})
}

// check verifies that every acknowledged event was copied and stored exactly once, and consumed at least once.
func (p *pipelines) check(t *testing.T, ctx context.Context) {
	want := slices.Sorted(maps.Keys(p.w.at))
	var copied []string
	until(t, ctx, "the source has copied all events", func() bool {
		copied = nil
		for e, err := range p.w.c.Read(ctx, client.TopicScope("copies"), client.ReadOptions{}).All() {
			must(t, err)
			copied = append(copied, e.Key+"/"+string(e.Data))
		}
		return len(copied) >= len(want)
	})
	if slices.Sort(copied); !slices.Equal(copied, want) {
		t.Errorf("the source's %d events are not the %d acknowledged ones", len(copied), len(want))
	}

	gesta(t, p.f.Addrs()[0], "", "subscriptions", "wait", "table")
	db, err := sql.Open("sqlite", "file:"+filepath.Join(p.dir, "n2/sqlite/load.db")+"?_pragma=busy_timeout(60000)")
	must(t, err)
	defer db.Close()
	expectRows(t, db, "select count(*) || ' ' || count(distinct key || '/' || id) from load", fmt.Sprint(len(want), len(want)))

	for _, n := range p.f.Nodes() {
		expectCount(t, ctx, dialOnly(t, n), "select count(*) from loaded", len(want))
	}

	// Both versions have written to one timeline.
	gesta(t, p.f.Addrs()[0], "", "backup", "create", "upgraded")
	gesta(t, p.f.Addrs()[0], "", "backup", "verify", "--from", p.backupDir, "--restore", "--at", "upgraded")

	gesta(t, p.f.Addrs()[0], "", "subscriptions", "wait", "consumed")
	p.mu.Lock()
	defer p.mu.Unlock()
	if missing := slices.DeleteFunc(want, func(id string) bool { return p.consumed[id] }); len(missing) > 0 {
		t.Errorf("the consumer received %d events and missed %d: %v", len(p.consumed), len(missing), missing[:min(len(missing), 50)])
	}
}
