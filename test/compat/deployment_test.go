package compat

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/test/testcluster"
)

const scaledKeys = 8

// scaledDeployment is a cluster whose handlers are processes of scaledhandler.go.txt.
type scaledDeployment struct {
	*testcluster.Cluster
	t       *testing.T
	db      *client.Client
	program string
	builds  map[uint32]func() // kills the handler of each running state version
	sum     int64             // of every entity, before scaling
}

// TestDeploymentWithReleasedClient deploys state version 1, both, 2 and 1 again, with a failover in each phase. The
// handlers use the Go client of the previous release.
func TestDeploymentWithReleasedClient(t *testing.T) {
	d := &scaledDeployment{t: t, program: buildScaledHandler(t), builds: map[uint32]func(){}}
	d.Cluster = testcluster.New(t, "n1", "n2", "n3")
	d.Options = []node.Option{node.WithViews(viewnode.Start)}
	d.Start()
	d.db = d.Client()
	_, err := d.db.AddShard(t.Context(), 3)
	must(t, err)
	const view = "\n---\n{kind: view, topic: scaled, with_state: true, columns: {total: {value: state.N, type: integer}}, "
	_, err = d.db.EnsureResources(t.Context(), "{kind: topic, name: scaled, shards: [1, 2]}"+
		view+"name: unpinned}"+view+"name: v1, state_version: 1}"+view+"name: v2, state_version: 2}")
	must(t, err)
	for phase, versions := range [][]uint32{{1}, {1, 2}, {2}, {1}} {
		d.deploy(versions)
		d.write()
		d.check()
		leader := d.Leader(uint32(1 + phase%2))
		d.Crash(leader)
		d.write()
		d.Launch(leader)
		d.check()
	}
}

func buildScaledHandler(t *testing.T) string {
	dir := previous.source(t)
	text, err := os.ReadFile("scaledhandler.go.txt")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "scaledhandler.go"), text, 0o644))
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-pgo=off", "scaledhandler.go")
	build.Dir = dir
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return filepath.Join(dir, "scaledhandler")
}

// startScaledHandler runs the program until the test ends or kill is called.
func startScaledHandler(t *testing.T, program string, version uint32, addrs ...string) (kill func()) {
	handler := exec.Command(program, append([]string{fmt.Sprint(version)}, addrs...)...)
	handler.Stderr = t.Output()
	must(t, handler.Start())
	kill = sync.OnceFunc(func() {
		_ = handler.Process.Kill()
		_ = handler.Wait() // reports the signal
	})
	t.Cleanup(kill)
	return kill
}

// deploy leaves exactly the given versions running. Each prefers a node of its own.
func (d *scaledDeployment) deploy(versions []uint32) {
	for version, kill := range d.builds {
		if !slices.Contains(versions, version) {
			kill()
			delete(d.builds, version)
		}
	}
	nodes := d.Running()
	for _, version := range versions {
		if d.builds[version] != nil {
			continue
		}
		d.builds[version] = startScaledHandler(d.t, d.program, version, nodes[version].Addr(), nodes[0].Addr())
	}
	for _, n := range nodes {
		n.Await(fmt.Sprint("the state versions are ", versions), func() bool {
			return slices.Equal(n.Gateway().Deployment("scaled").StateVersions, versions)
		})
	}
}

// write adds 1 to every entity.
func (d *scaledDeployment) write() {
	payload, err := client.PayloadOf(add{N: 1})
	must(d.t, err)
	for key := range scaledKeys {
		_, err := d.db.Execute(d.t.Context(), client.Command{Kind: "scaled", Key: fmt.Sprint(key), Name: "Add", Payload: payload})
		must(d.t, err)
	}
	d.sum++
}

func (d *scaledDeployment) check() {
	for _, n := range d.Running() {
		for version := range d.builds {
			d.checkView(n, fmt.Sprint("v", version), version)
		}
		d.checkView(n, "unpinned", slices.Collect(maps.Keys(d.builds))...)
	}
}

// checkView queries a view until it has the rows of one of the versions, with a warning only if there are several.
// Until then, each query must fail or warn.
func (d *scaledDeployment) checkView(n *testcluster.Node, view string, versions ...uint32) {
	db := n.PinnedClient()
	defer db.Close()
	n.Await("the view "+view+" is correct", func() bool {
		result, err := db.Query(d.t.Context(), client.Query{SQL: "SELECT total, count(*) FROM " + view + " GROUP BY 1"})
		if client.CodeOf(err) == client.CodeUnavailable {
			return false
		}
		must(d.t, err)
		correct := slices.ContainsFunc(versions, func(version uint32) bool {
			return fmt.Sprint(result.Rows) == fmt.Sprint([][]int64{{d.sum * int64(version), scaledKeys}})
		})
		warned := len(result.Warnings) > 0
		if !correct && !warned {
			d.t.Fatalf("%s on %s has %v without a warning; the sum is %d, and the versions are %v",
				view, n.Name, result.Rows, d.sum, versions)
		}
		return correct && warned == (len(versions) > 1)
	})
}
