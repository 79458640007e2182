//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/client"
)

const (
	memoryLimit = 448 << 20 // the default
	// memoryCap is the size that the manual advises for a container.
	memoryCap = memoryLimit*5/4 + 448<<20

	callers        = 4
	callerInterval = 80 * time.Millisecond
)

// installation is a node of a realistic size that an application uses while an operator maintains it.
type installation struct {
	config
	first, second *node
	results       []stepResult // of the steps that have finished, also in earlier runs
	traffic       *traffic

	serving sync.RWMutex   // locked while the application is replaced, or the only node is down
	app     *client.Client // nil before the first deployment
}

type stepResult struct {
	Step     string
	Duration time.Duration
	Peak     int64 // of the node that used the most memory
	usage          // of the first node
	waits
}

// runInstallation runs the steps that the directory has no result for, and prints all results.
func runInstallation(ctx context.Context, c config) error {
	scheduleErasures(time.Minute)
	in := &installation{config: c}
	file := filepath.Join(c.dir, "steps.json")
	stored, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(stored, &in.results)
	}
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	defer in.close()
	if err := in.open(ctx); err != nil {
		return err
	}
	for _, s := range steps {
		if in.finished(s.name) || !c.only.MatchString(s.name) {
			continue
		}
		r, err := in.measure(ctx, s)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		log.Print(r.row())
		in.results = append(in.results, r)
		stored, _ := json.MarshalIndent(in.results, "", "\t") // cannot fail for strings and numbers
		if err := os.WriteFile(file, stored, 0o600); err != nil {
			return err
		}
	}
	return in.report()
}

func (in *installation) finished(step string) bool {
	return slices.ContainsFunc(in.results, func(r stepResult) bool { return r.Step == step })
}

func (in *installation) newNode(id string) (*node, error) {
	// Erasures wait for the deduplication window, which is a day by default.
	n, err := newNode(in.binary, in.dir, id, "--limits-id-window=1m")
	if err != nil || in.cgroup == "" {
		return n, err
	}
	return n, n.limitMemory(in.cgroup, memoryCap)
}

// open starts the first node, and the build that the finished steps have deployed.
func (in *installation) open(ctx context.Context) (err error) {
	if in.first, err = in.newNode("n1"); err != nil {
		return err
	}
	if in.second, err = in.newNode("n2"); err != nil {
		return err
	}
	if err := in.first.start(ctx, in.first); err != nil {
		return err
	}
	switch {
	case in.finished("deploy"):
		return in.deploySecondBuild(ctx)
	case in.finished("start"):
		return in.deployFirstBuild(ctx)
	}
	return nil
}

func (in *installation) close() {
	if in.app != nil {
		in.app.Close()
	}
	for _, n := range []*node{in.second, in.first} {
		if n != nil {
			n.stop()
			os.Remove(n.cgroup)
		}
	}
}

func (in *installation) measure(ctx context.Context, s step) (stepResult, error) {
	r := stepResult{Step: s.name}
	before, err := in.first.usage()
	if err != nil {
		return r, err
	}
	in.traffic = newTraffic()
	if in.app != nil {
		for caller := range callers {
			in.traffic.add(ctx, callerInterval, func(ctx context.Context) error { return in.use(ctx, caller) })
		}
	}
	start := time.Now()
	err = s.run(in, ctx)
	r.Duration = time.Since(start)
	r.waits = in.traffic.stop()
	if err != nil {
		return r, err
	}
	for _, n := range []*node{in.first, in.second} {
		if n.process == nil {
			continue
		}
		peak, err := n.takePeak()
		if err != nil {
			return r, err
		}
		r.Peak = max(r.Peak, peak)
	}
	after, err := in.first.usage()
	r.usage = after.minus(before)
	return r, err
}

// use sends a command and checks its result in both views. Each caller has its own accounts, and none has an erased one.
func (in *installation) use(ctx context.Context, caller int) error {
	in.serving.RLock()
	defer in.serving.RUnlock()
	k := key(rand.N(in.rows/10)*10 + caller)
	d := deposit{Amount: 1}
	if rand.N(10) == 0 {
		d.Email = client.NewID() + "@example.com"
	}
	balance, err := send(ctx, in.app, k, d)
	if err != nil {
		return err
	}
	return errors.Join(
		expect(ctx, in.app, balance, "select balance from accounts where key = ?", k),
		expect(ctx, in.app, balance, "select balance from balances where key = ?", k))
}

func (r stepResult) row() string {
	return fmt.Sprintf("| %s | %.0f s | %.0f s | %d MiB | %d | %d | %d ms |",
		r.Step, r.Duration.Seconds(), r.CPU.Seconds(), r.Peak>>20, r.Calls, r.Failed, r.Longest.Milliseconds())
}

func (in *installation) report() error {
	fmt.Println("| Step | Duration | CPU | Peak memory | Calls | Failed | Longest call |")
	fmt.Println("|---|--:|--:|--:|--:|--:|--:|")
	failed := 0
	for _, r := range in.results {
		fmt.Println(r.row())
		failed += r.Failed
	}
	if failed > 0 {
		return fmt.Errorf("%d calls failed", failed)
	}
	return nil
}
