// Command profile records the CPU profile that the compiler uses for profile-guided optimization; `make pgo` runs it. The
// servers and their clients run in this process, so that the profile covers both.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"sync"
	"time"

	"github.com/google/pprof/profile"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/ports"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/cli"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: profile FILE")
		os.Exit(2)
	}
	if err := record(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "profile:", err)
		os.Exit(1)
	}
}

// record profiles the workloads on one node and then on three, and writes the profile to a file.
func record(file string) error {
	var raw bytes.Buffer
	if err := pprof.StartCPUProfile(&raw); err != nil {
		return err
	}
	err := withCluster(1, func(c *cluster) error {
		return errors.Join(c.bench(singleNode...), c.appendOverHTTP(), c.deliverToWebhook(), c.queryView())
	})
	if err == nil {
		err = withCluster(3, func(c *cluster) error { return c.bench(threeNodes...) })
	}
	if pprof.StopCPUProfile(); err != nil {
		return err
	}
	p, err := profile.Parse(&raw)
	if err != nil {
		return err
	}
	// The compiler needs only functions and lines. The mappings would record the paths of this machine.
	p.Mapping = nil
	for _, l := range p.Location {
		l.Mapping, l.Address = nil, 0
	}
	var out bytes.Buffer
	if err := p.Compact().Write(&out); err != nil {
		return err
	}
	return os.WriteFile(file, out.Bytes(), 0o644)
}

const (
	workloadTime = 2 * time.Second
	timing       = " --warmup 100ms --duration 2s"
)

// The arguments of gesta bench for each workload.
var (
	singleNode = []string{
		"append --concurrency 1" + timing, "append --concurrency 64" + timing, "append --concurrency 256" + timing,
		"append --batch 1000" + timing, "read", "execute --no-appends" + timing, "consume --streams 5000 --singles 100",
		"load --streams 20000 --concurrency 64 --duration 2s",
	}
	threeNodes = []string{"append --concurrency 256" + timing, "execute --no-appends" + timing}
)

// cluster is a set of running nodes.
type cluster struct {
	ctx        context.Context
	dir        string
	grpc, http string // addresses of the first node
}

// withCluster runs work against a new cluster.
func withCluster(nodes int, work func(*cluster) error) error {
	dir, err := os.MkdirTemp("", "gesta-profile-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	first, release, err := ports.Reserve("127.0.0.1", 3*nodes)
	if err != nil {
		return err
	}
	defer release()
	addr := func(node, listener int) string { return fmt.Sprintf("127.0.0.1:%d", first+3*node+listener) }
	var members []string
	for i := range nodes {
		members = append(members, fmt.Sprintf("n%d=%s", i, addr(i, 2)))
	}
	ctx, stop := context.WithCancelCause(context.Background())
	c := &cluster{ctx: ctx, dir: dir, grpc: addr(0, 0), http: addr(0, 1)}
	var servers sync.WaitGroup
	defer servers.Wait()
	defer stop(nil)
	for i := range nodes {
		servers.Go(func() {
			stop(c.run("serve", "--data", filepath.Join(dir, fmt.Sprint(i)), "--node-id", fmt.Sprint("n", i), "--log-level", "error",
				"--grpc", addr(i, 0), "--http", addr(i, 1), "--peer-listen", addr(i, 2), "--initial-members", strings.Join(members, ",")))
		})
	}
	for c.post("/v1/streams/ready/ready/events") != nil {
		if retry.Sleep(ctx, 100*time.Millisecond) != nil {
			return context.Cause(ctx)
		}
	}
	return work(c)
}

// run runs a gesta command in this process.
func (c *cluster) run(args ...string) error {
	w := cli.ProcessEnvironment("profile")
	w.Out = io.Discard
	if code := cli.Run(c.ctx, args, w); code != 0 {
		return fmt.Errorf("gesta %s: exit code %d", strings.Join(args, " "), code)
	}
	return nil
}

// bench runs gesta bench with each of the argument lists.
func (c *cluster) bench(workloads ...string) error {
	for _, args := range workloads {
		if err := c.run(strings.Fields("bench " + args + " --addr " + c.grpc)...); err != nil {
			return err
		}
	}
	return nil
}

const callers = 64

var (
	httpClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: callers}}
	order      = `{"events":[{"type":"OrderPaid","data":{"total":12.5,"items":[{"sku":"a","n":1}],"note":"` + strings.Repeat("x", 150) + `"}}]}`
)

// post appends one order over HTTP.
func (c *cluster) post(path string) error {
	resp, err := httpClient.Post("http://"+c.http+path, "application/json", strings.NewReader(order))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusCreated {
		return fmt.Errorf("POST %s: %s: %s", path, resp.Status, text)
	}
	return err
}

// appendOverHTTP fills the topic orders.
func (c *cluster) appendOverHTTP() error {
	return forEachOrder(func(key string) error { return c.post("/v1/streams/orders/" + key + "/events") })
}

// queryView defines a view of the topic orders and looks up its rows.
func (c *cluster) queryView() error {
	file := filepath.Join(c.dir, "view.yaml")
	view := "{kind: view, name: totals, topic: orders, columns: {total: data.total}}"
	if err := errors.Join(os.WriteFile(file, []byte(view), 0o600), c.run("apply", file, "--addr", c.grpc)); err != nil {
		return err
	}
	db, err := client.New(client.Options{Addrs: []string{c.grpc}})
	if err != nil {
		return err
	}
	defer db.Close()
	return forEachOrder(func(key string) error {
		_, err := db.Query(c.ctx, client.Query{SQL: "select total from totals where key = ?", Params: []any{key}})
		return err
	})
}

// forEachOrder calls f concurrently with the keys of orders, until workloadTime has passed.
func forEachOrder(f func(key string) error) error {
	failures := make([]error, callers)
	var running sync.WaitGroup
	for i := range callers {
		running.Go(func() {
			for n, end := 0, time.Now().Add(workloadTime); failures[i] == nil && time.Now().Before(end); n++ {
				failures[i] = f(fmt.Sprintf("%d-%d", i, n%100))
			}
		})
	}
	running.Wait()
	return errors.Join(failures...)
}

// deliverToWebhook delivers the topic orders to a webhook, repeatedly.
func (c *cluster) deliverToWebhook() error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	endpoint := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })}
	go endpoint.Serve(l) // returns when Close is called
	defer endpoint.Close()
	file := filepath.Join(c.dir, "subscription.yaml")
	for n, end := 0, time.Now().Add(workloadTime); err == nil && time.Now().Before(end); n++ {
		name := fmt.Sprint("webhook-", n)
		text := fmt.Sprintf("{kind: subscription, name: %s, topic: orders, from: start, concurrency: 8, to: {http: {url: 'http://%s/', batch: 100}}}", name, l.Addr())
		err = errors.Join(os.WriteFile(file, []byte(text), 0o600), c.run("apply", file, "--addr", c.grpc), c.run("subscriptions", "wait", name, "--addr", c.grpc))
	}
	return err
}
