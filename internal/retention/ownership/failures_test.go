package ownership_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/retention/ownership"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// breakpoints stops the worker the first time that it reaches each step, until its term ends.
type breakpoints struct {
	seen    sync.Map
	reached chan string
}

func (b *breakpoints) stop(ctx context.Context, step string) error {
	if _, seen := b.seen.LoadOrStore(step, true); !seen {
		b.reached <- step
		<-ctx.Done()
	}
	return ctx.Err()
}

// stoppingEraser has breakpoints during a search, after a batch is stored, after it is erased, and at the end.
type stoppingEraser struct {
	ownership.Eraser
	*breakpoints
}

func (e stoppingEraser) Erase(ctx context.Context, q *gestav1.EraseRequest) (*gestav1.EraseResponse, error) {
	step := "stored "
	if q.DryRun {
		step = "searching "
	}
	if err := e.stop(ctx, step+q.Topic); err != nil {
		return nil, err
	}
	response, err := e.Eraser.Erase(ctx, q)
	if err != nil || q.DryRun {
		return response, err
	}
	return response, e.stop(ctx, "erased "+q.Topic)
}

func (e stoppingEraser) ExpediteTopic(ctx context.Context, topic string, now bool) (retention.Deletions, error) {
	last, err := e.Eraser.ExpediteTopic(ctx, topic, now)
	if err != nil {
		return last, err
	}
	return last, e.stop(ctx, "expedited")
}

func TestLeaderCrashesAfterEachStep(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		b := &breakpoints{reached: make(chan string, 16)}
		f := start(t, []string{"n1", "n2", "n3"}, node.WithOwnership(func(o *ownership.Options) {
			o.Erasures = stoppingEraser{o.Erasures, b}
		}))
		f.addShard(3)
		f.apply("{kind: topic, name: article, shards: [1, 2]}\n---\n{kind: topic, name: order, shards: [2]}")
		f.put("user/17", `"$"`)
		random := rand.New(rand.NewPCG(testkit.Seed(), 0))
		kept := []string{"article/a0"}
		owned := 0
		for i := range 20 {
			article, order := fmt.Sprint("article/a", i), fmt.Sprint("order/o", i)
			owner, body := 17, "$"
			if i > 0 && random.IntN(2) == 0 {
				owner, body = 18, ""
				kept = append(kept, article, order)
			} else {
				owned++
			}
			f.put(article, fmt.Sprintf(`{"by": %d, "body": %q}`, owner, body))
			f.put(order, fmt.Sprintf("%q", body), fmt.Sprint("customer:", owner))
		}
		f.erase(client.EraseOwnerOptions{Now: true})
		for _, step := range []string{
			"searching user", "stored user", "erased user", "stored article", "erased article", "stored order", "erased order",
			"expedited",
		} {
			f.Await(step, func() bool { return len(b.reached) > 0 })
			want(t, <-b.reached, step)
			want(t, must(f.db.OwnerErasure(t.Context(), "user", "17"))(t).State, "requested")
			if step == "erased article" {
				f.put("article/a0", `{"by": 18}`)                // the repeated batch must spare it
				f.put("article/late", `{"by": 17, "body": "$"}`) // the next pass must find it
			}
			leader := f.Leader(1)
			f.Crash(leader)
			f.PinLeader(1)
			f.Launch(leader)
		}
		want(t, totals(f.awaitErased()), fmt.Sprintf("1/1 %d/%[1]d 0/0 %d/%[2]d", owned+1, owned))
		slices.Sort(kept)
		want(t, f.streams(), strings.Join(kept, " "))
	})
}

func TestUnavailableShardKeepsItRequested(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		f := start(t, []string{"n1", "n2", "n3"})
		f.addShard(1)
		f.apply("{kind: topic, name: order, shards: [2]}")
		f.put("order/o", `"$"`, "customer:17")
		lost := f.Leader(2)
		f.Crash(lost)
		want(t, f.erase(client.EraseOwnerOptions{Now: true}).State, "requested")
		f.Start(lost)
		want(t, totals(f.awaitErased()), "0/0 0/0 0/0 1/1")
	})
}

// Of four nodes, one leads the first shard, two follow, and one has no replica.
func TestThroughEveryNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		f := start(t, []string{"n1", "n2", "n3"})
		f.Add("n4").Config.Cluster.Join = f.Node("n1").Config.Cluster.PeerListen
		f.Node("n4").Options = f.Node("n1").Options
		f.Start("n4")
		for i, n := range f.Running() {
			f.db = n.PinnedClient()
			f.put("order/"+n.Name, `{}`, "customer:17")
			want(t, totals(f.erase(client.EraseOwnerOptions{DryRun: true})), "0/0 0/0 0/0 1/1")
			want(t, f.erase(client.EraseOwnerOptions{}).Topics[3].Streams, uint64(i+1))
		}
	})
}

func TestReceiptOutlivesRetention(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	onNode(t, func(t *testing.T, f *fixture) {
		f.apply("{kind: topic, name: article, keep: {events: 1}}")
		f.put("article/a", `{"by": 17, "body": "$"}`)
		f.erase(client.EraseOwnerOptions{Now: true})
		f.awaitErased()
		segments := must(filepath.Glob(filepath.Join(f.Node("n1").Config.Data, "shards", "0001", "*.seg")))(t)
		f.Await("the segments with the request are deleted", func() bool {
			f.put("article/b", fmt.Sprintf(`{"body": %q}`, strings.Repeat("x", 60_000)))
			f.skipped.Add(int64(time.Hour))
			f.Settle()
			_, err := os.Stat(slices.Max(segments))
			return err != nil
		})
		want(t, totals(f.awaitErased()), "0/0 1/1 0/0 0/0")
	})
}

func TestRestoreRepeatsTheErasures(t *testing.T) {
	testkit.Slow(t, "restores a node")
	onNode(t, func(t *testing.T, f *fixture) {
		ctx, dir := t.Context(), t.TempDir()
		f.db = testcluster.NewClient(t, client.Options{
			Addrs: []string{f.Node("n1").Addr()}, Token: f.Node("n1").Internals().AdminToken,
		})
		f.apply(fmt.Sprintf("{kind: backup, name: offsite, to: {directory: %q}}", dir))
		f.put("user/17", `"$"`)
		f.put("user/18", `{}`)
		f.put("article/a", `{"by": 17, "body": "$"}`)
		f.put("article/deleted", `{"by": 17, "body": "$"}`)
		must(f.db.DeleteStream(ctx, "article", "deleted", false))(t)
		f.put("article/deleted", `{"by": 18}`)
		must(f.db.CreateRestorePoint(ctx, "offsite", "before"))(t)
		f.erase(client.EraseOwnerOptions{Now: true})
		want(t, f.awaitErased().Holders[0].Kind, "backup")
		must(f.db.CreateRestorePoint(ctx, "offsite", "after"))(t)
		f.Crash()

		f.Cluster = testcluster.New(t)
		n := f.Add("n1")
		n.Options = []node.Option{node.WithClock(f)}
		repo := must(repository.Open(ctx, repository.Options{Store: objects.NewDirectory(vfs.OS(), dir)}))(t)
		plan := must(restore.Prepare(ctx, repo, restore.Request{
			Target: must(restore.ParseTarget("before"))(t), FS: vfs.OS(), Dir: n.Config.Data,
			Recovery: datadir.Recovery{AllowReachableNodes: true},
		}))(t)
		must(plan.Run(ctx, nil))(t)
		n.Start()
		f.db = n.Client()
		want(t, f.streams(), "article/deleted user/18")
		f.erase(client.EraseOwnerOptions{Now: true}) // the restore predates the request
		wantText(t, f.awaitErased().Warnings, "a restore or recovery")
	})
}
