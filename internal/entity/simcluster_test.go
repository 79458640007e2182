package entity

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity/fields"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// simCluster is the part of a simulation that routes calls between three nodes, as their gateways do. Build 1 declares
// the command field title, and build 2 also private. A node's replica ID is its index plus 1.
type simCluster struct {
	peers     [3][3]Peer       // what each node knows about each other one
	entries   map[*Call]int    // the node that received each call
	revisions map[*Call]uint64 // of past-state reads
	moved     []*Call          // calls that must be routed again
	warned    int              // dropped fields that the nodes have reported
	typed     bool             // the builds declare simTypes
}

func (w *simulation) enableCluster() {
	w.builds = true
	w.cluster = &simCluster{entries: map[*Call]int{}, revisions: map[*Call]uint64{}, typed: w.chance(50)}
	w.nodes = nil
	for i := range w.cluster.peers {
		cfg := w.core.cfg
		cfg.IDPrefix = fmt.Sprint("n", i)
		cfg.Listener.FieldDropped = func(_, _, _, _ string) { w.cluster.warned++ }
		cfg.ServedRemotely = func(kind string) bool { return w.nodes[i].directory.fleet(kind) != noFleet }
		cfg.Owner = func(_, key string) (bool, uint64) {
			owner := hashOf(key) % 3
			return owner == uint64(i), owner + 1
		}
		w.nodes = append(w.nodes, New(cfg))
		w.nodes[i].At(w.now)
	}
	w.core = w.nodes[0]
}

// placeInCluster chooses a handler's node, and adds its command fields to its Hello.
func (w *simulation) placeInCluster(h *actor, hello *Hello) {
	h.core = w.nodes[int(h.build)-1+w.rand.IntN(2)]
	declared, err := fields.Parse([]string{"title", "private"}[:h.build], false)
	if err != nil {
		w.t.Fatal(err)
	}
	for i, kind := range hello.Kinds {
		if w.cluster.typed {
			hello.Kinds[i].Types = w.simTypes(h.build)
		}
		for name := range kind.Commands {
			kind.Commands[name] = CommandType{Fields: declared}
		}
	}
}

// simTypes returns types under which some events fit only build 1, and some only build 2. Many entities have both, and
// must be served nevertheless.
func (w *simulation) simTypes(build uint32) *declared.Kind {
	bound := map[uint32]string{1: `"maximum":14e18`, 2: `"minimum":4e18`}[build]
	t, err := declared.Parse([]byte(`{"properties":{"On":{"type":"integer",` + bound + `}}}`))
	if err != nil {
		w.t.Fatal(err)
	}
	return &declared.Kind{StateVersion: build, Events: map[string]map[uint32]*declared.Type{"did": {0: t}}}
}

// stepCluster delivers a report or a call, or changes the handlers.
func (w *simulation) stepCluster() {
	switch n := w.rand.IntN(100); {
	case n < 30:
		w.deliverReport(w.rand.IntN(3), w.rand.IntN(3))
	case n < 40:
		w.churnHandlers()
	case len(w.cluster.moved) > 0:
		w.routeMoved()
	}
}

// transmitReport returns a node's report as another node receives it.
func transmitReport(t *testing.T, from, to *Core) *Report {
	t.Helper()
	encoded, err := json.Marshal(from.Report(from.now))
	if err != nil {
		t.Fatal(err)
	}
	r := &Report{}
	if err := json.Unmarshal(encoded, r); err != nil {
		t.Fatal(err)
	}
	r.Localize(to.now)
	return r
}

func (w *simulation) deliverReport(from, to int) {
	if from != to {
		w.cluster.peers[to][from] = Peer{Node: uint64(from + 1), Report: transmitReport(w.t, w.nodes[from], w.nodes[to])}
		w.nodes[to].SetPeers(slices.Clone(w.cluster.peers[to][:]))
	}
}

// healCluster adds build 1 to the final build 2, and delivers all reports. Every command then has a build that fits it.
func (w *simulation) healCluster() {
	w.attachBuild(1)
	for from := range w.nodes {
		for to := range w.nodes {
			w.deliverReport(from, to)
		}
	}
}

// isStrict reports whether the simulated command with an ID is strict.
func isStrict(id string) bool { return hashOf(id)%4 < 2 }

// sendToCluster gives a call its requirements, and passes it to a random node. Some commands become state queries.
func (w *simulation) sendToCluster(call *Call) {
	if w.chance(20) {
		call.Command, call.ID = "", ""
		w.calls[call] = nil
	}
	version := 1 + w.rand.Uint32N(2)
	call.StateVersion = &version
	if call.Command == "" {
		call.Strict = w.chance(50)
		w.cluster.revisions[call] = w.rand.Uint64N(2) * w.rand.Uint64N(1+uint64(len(w.stream(call.Key).records)))
	} else {
		call.Payload.Data = []byte([]string{`{"title":1}`, `{"title":1,"private":true}`}[hashOf(call.ID)%2])
		call.Strict = isStrict(call.ID)
		call.ReturnState = w.chance(20)
	}
	w.cluster.entries[call] = w.rand.IntN(3)
	w.route(call)
}

// route passes a call from the node that received it to the owner that this node chooses.
func (w *simulation) route(call *Call) {
	core := w.nodes[w.cluster.entries[call]]
	local, node := core.Owner(call)
	call.Forwarded = !local
	if !local {
		core = w.nodes[node-1]
	}
	if revision := w.cluster.revisions[call]; revision > 0 {
		core.Fold(call, revision)
	} else {
		core.Execute(call)
	}
}

// reroute queues a call that its node has declined.
func (w *simulation) reroute(call *Call) {
	w.counts["rerouted"]++
	learned := call.Unreadable.Learn(errs.As(call.Err).Details)
	if learned {
		w.counts["learned"]++
	}
	call.Err = nil
	w.cluster.moved = append(w.cluster.moved, call)
}

func (w *simulation) routeMoved() {
	call := w.cluster.moved[0]
	w.cluster.moved = w.cluster.moved[1:]
	w.route(call)
}

// checkFields asserts that a command loses a field only if it is not strict and a warning was raised.
func (w *simulation) checkFields(h *actor, c *Command) {
	switch {
	case !strings.Contains(string(c.Payload.Data), "private"):
	case h.build == 2:
		w.counts["kept fields"]++
	case isStrict(c.ID), w.counts["dropped fields"] >= w.cluster.warned:
		w.t.Fatalf("command %s (strict: %t) lost a field, after %d warnings", c.ID, isStrict(c.ID), w.cluster.warned)
	default:
		w.counts["dropped fields"]++
	}
}

// checkRouting asserts that an exact read has its version, and that a healed cluster finds a build for every command.
func (w *simulation) checkRouting(call *Call) {
	switch {
	case call.Err != nil:
		reason := errs.As(call.Err).Details["reason"]
		w.counts[reason]++
		if w.noFaults && call.Command != "" && (reason == ReasonNoFittingBuild || reason == ReasonUnreadable) {
			w.t.Fatalf("command %s found no build: %v", call.ID, call.Err)
		}
	case call.isExactRead():
		w.counts["exact states"]++
		if got := call.Outcome.State.Version; got != *call.StateVersion {
			w.t.Fatalf("an exact read of version %d returned version %d", *call.StateVersion, got)
		}
	}
}
