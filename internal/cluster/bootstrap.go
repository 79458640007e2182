package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/meta"
)

// callTimeout limits one RPC to a node. probeRetryInterval is the pause between two rounds of probes.
const (
	callTimeout        = 2 * time.Second
	probeRetryInterval = 300 * time.Millisecond
	// waitLogInterval is the minimum interval between log messages about an ongoing wait.
	waitLogInterval = 5 * time.Second
)

// probeInfo is the request and the response of a probe. It identifies a node and the cluster of its data directory.
type probeInfo struct {
	Node     string    `json:"node"`
	Replica  uint64    `json:"replica"`
	Cluster  string    `json:"cluster,omitempty"`
	Founders []Founder `json:"founders,omitempty"`
	// Initial lists the names of the initial members that the node was started with, sorted.
	Initial []string `json:"initial,omitempty"`
	// Chosen lists the discovered nodes with which the node would bootstrap a cluster.
	Chosen []uint64 `json:"chosen,omitempty"`
	// Members holds the addresses that the node knows, by replica ID.
	Members map[uint64]string `json:"members,omitempty"`
}

// bootstrapOrJoin assigns the data directory to a cluster, unless it already belongs to one.
func (h *Host) bootstrapOrJoin(ctx context.Context) error {
	f := h.o.Forming
	switch {
	case h.id.Cluster != "":
		return nil
	case len(f.Initial) > 0:
		return h.bootstrapStatic(ctx)
	case f.Count > 0:
		return h.bootstrapByDiscovery(ctx)
	case f.Join != nil:
		return h.join(ctx, f.Join)
	}
	id := make([]byte, 16)
	_, _ = rand.Read(id) // never fails; it crashes the program instead
	return h.adopt(hex.EncodeToString(id), []Founder{h.selfAsFounder()})
}

// selfAsFounder returns this node as a Founder.
func (h *Host) selfAsFounder() Founder { return Founder{h.id.Replica, h.o.Self.Node, h.o.Self.Peer} }

// adopt durably assigns the data directory to a cluster.
func (h *Host) adopt(cluster string, founders []Founder) error {
	closed := h.o.Closed && slices.ContainsFunc(founders, func(f Founder) bool { return f.Replica == h.id.Replica })
	if err := h.o.Keep(cluster, founders, closed); err != nil {
		return fmt.Errorf("save cluster ID: %w", err)
	}
	h.mu.Lock()
	h.id.Cluster, h.id.Founders, h.id.Closed = cluster, founders, closed
	h.wait.reason = ""
	h.mu.Unlock()
	h.o.Transport.SetCluster(cluster)
	h.o.Logger.Info("data directory assigned to cluster", "cluster", cluster, "founders", len(founders))
	return nil
}

// waitState records why a node has not joined a cluster yet.
type waitState struct {
	reason string
	logged string // the reason last logged
	at     time.Time
}

// WaitReason returns the reason why this node has not joined a cluster yet, or "" if it is not waiting.
func (h *Host) WaitReason() string {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.wait.reason
}

// setWaitReason records why this node is waiting, and logs a changed reason with the given attributes.
func (h *Host) setWaitReason(reason string, attrs ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	w, now := &h.wait, h.o.Clock.Now()
	if w.reason = reason; reason != w.logged && now.Sub(w.at) >= waitLogInterval {
		w.logged, w.at = reason, now
		h.o.Logger.Info("waiting to join or bootstrap a cluster", append([]any{"reason", reason}, attrs...)...)
	}
}

// bootstrapStatic bootstraps a cluster with the other initial members, or joins it if it already exists.
func (h *Host) bootstrapStatic(ctx context.Context) error {
	for {
		missing, err := h.staticRound(ctx)
		if err != nil || h.identity().Cluster != "" {
			return err
		}
		select {
		case <-ctx.Done():
			return errs.New(errs.Unavailable, "initial members %v are unreachable; start them, or check their addresses in --initial-members (%w)", missing, ctx.Err())
		case <-time.After(probeRetryInterval):
		}
	}
}

// staticRound probes every initial member once, and bootstraps the cluster if all of them are new.
func (h *Host) staticRound(ctx context.Context) (missing []string, err error) {
	all := []Founder{h.selfAsFounder()}
	var last error
	for _, s := range h.o.Forming.Initial {
		if s.Node == h.o.Self.Node {
			continue
		}
		p, err := h.probe(ctx, s.Addr)
		if err != nil {
			missing, last = append(missing, fmt.Sprintf("%s (%s)", s.Node, s.Addr)), err
			continue
		}
		if err := h.checkSeed(s, &p); err != nil {
			return nil, err
		}
		if p.Cluster != "" {
			return nil, h.adoptOrJoinSeed(ctx, s, &p)
		}
		all = append(all, Founder{p.Replica, s.Node, s.Addr})
	}
	if len(missing) > 0 {
		h.setWaitReason(fmt.Sprintf("waiting for %s; all initial members must be running to bootstrap the cluster", strings.Join(missing, ", ")), "error", last)
		return missing, nil
	}
	slices.SortFunc(all, func(a, b Founder) int { return cmp.Compare(a.Replica, b.Replica) })
	return nil, h.adopt(deriveClusterID(all), all)
}

// checkSeed rejects a configuration with which the nodes could never form one cluster.
func (h *Host) checkSeed(s Seed, p *probeInfo) error {
	switch {
	case p.Node != s.Node:
		return errs.New(errs.Invalid, "--initial-members lists node %s at %s, but node %s is running there; give every node the same list and its own --node-id", s.Node, s.Addr, p.Node).With("field", "initial_members")
	case p.Replica == h.id.Replica:
		return errs.New(errs.Invalid, "node %s at %s has the same data directory ID as this node; start each node with its own empty directory", s.Node, s.Addr).With("field", "data")
	case p.Cluster == "" && !slices.Equal(p.Initial, h.initial()):
		return errs.New(errs.Invalid, "node %s was started with --initial-members %v, but this node with %v; give every node the same list", s.Node, p.Initial, h.initial()).With("field", "initial_members")
	}
	return nil
}

// adoptOrJoinSeed handles an initial member that already belongs to a cluster. The data directory adopts that cluster
// if it is one of the founders, and otherwise asks to join.
func (h *Host) adoptOrJoinSeed(ctx context.Context, s Seed, p *probeInfo) error {
	if slices.Contains(founderIDs(p.Founders), h.id.Replica) {
		return h.adopt(p.Cluster, p.Founders)
	}
	h.o.Logger.Info("cluster was bootstrapped without this data directory; requesting to join", "at", s.Addr, "cluster", p.Cluster)
	return h.join(ctx, func(context.Context) ([]string, error) { return []string{s.Addr}, nil })
}

// deriveClusterID derives the cluster ID from the founders, sorted by replica ID, so that all of them compute the same
// ID.
func deriveClusterID(all []Founder) (cluster string) {
	sum := sha256.New()
	for _, f := range all {
		fmt.Fprintf(sum, "%016x\n", f.Replica)
	}
	return hex.EncodeToString(sum.Sum(nil)[:16])
}

func (h *Host) initial() []string {
	var names []string
	for _, s := range h.o.Forming.Initial {
		names = append(names, s.Node)
	}
	slices.Sort(names)
	return names
}

func (h *Host) probe(ctx context.Context, addr string) (p probeInfo, err error) {
	err = h.callAddr(ctx, addr, methodProbe, h.probeInfo(), &p)
	if err == nil {
		h.learnAddr(p.Replica, addr)
		h.recordAddrs(&p)
	}
	return p, err
}

// hasUnresolvedPeers reports whether the address of any member, or of a leader or voter of a local group, is unknown.
// This happens if power failed before that node registered, if its registration was lost with the meta group's state,
// or if it joined while this node was down. This node must reach a new leader to report which entries it lacks. A node
// that has moved also counts as unresolved until it registers its new address.
func (h *Host) hasUnresolvedPeers() bool {
	if slices.ContainsFunc(h.others(), h.isUnresolved) {
		return true
	}
	for _, g := range h.groups() {
		if slices.ContainsFunc(append([]uint64{g.status.Leader}, g.conf.Voters...), h.isUnresolved) {
			return true
		}
	}
	return false
}

func (h *Host) isUnresolved(id uint64) bool {
	_, known := h.Addr(id)
	_, gone := h.meta.Gone(id)
	return (!known || h.addrMismatch(id)) && !gone && id != 0 && id != h.id.Replica
}

// discoverPeers asks every known node for the members' addresses, including nodes that it learns of along the way.
func (h *Host) discoverPeers() {
	var addrs []string
	for _, s := range h.o.Forming.Initial {
		addrs = append(addrs, s.Addr)
	}
	for _, m := range h.meta.Members() {
		addrs = append(addrs, m.Peer)
	}
	h.mu.RLock()
	addrs = slices.AppendSeq(addrs, maps.Values(h.knownAddrs))
	h.mu.RUnlock()
	if join := h.o.Forming.Join; join != nil {
		found, err := join(h.context)
		h.logFailure("discover cluster nodes", err)
		addrs = append(addrs, found...)
	}
	for asked := map[string]bool{"": true, h.o.Self.Peer: true}; len(addrs) > 0; addrs = addrs[1:] {
		addr := addrs[0]
		if asked[addr] {
			continue
		}
		asked[addr] = true
		p, err := h.probe(h.context, addr)
		if err != nil {
			h.o.Logger.Debug("failed to get peer addresses from a node; retrying", "at", addr, "error", err)
			continue
		}
		addrs = slices.AppendSeq(addrs, maps.Values(p.Members))
	}
	h.sleep(probeRetryInterval)
}

// joinRequest asks to join a cluster. The reply is a joinResponse.
type joinRequest struct {
	Member meta.Member `json:"member"`
	// Cluster is the cluster of the node's data directory, or empty if the directory is new.
	Cluster string `json:"cluster,omitempty"`
	// Wait asks to be admitted only after an operator has added the node to the cluster (see Host.Expect).
	Wait bool `json:"wait,omitempty"`
}

type joinResponse struct {
	Cluster  string            `json:"cluster"`
	Founders []Founder         `json:"founders"`
	Members  map[uint64]string `json:"members"`
}

// join asks the seed nodes to admit this node, and retries until one does.
func (h *Host) join(ctx context.Context, seeds func(context.Context) ([]string, error)) error {
	for {
		done, reason := h.joinRound(ctx, seeds)
		if done || isPermanent(reason) {
			return reason
		}
		h.setWaitReason(fmt.Sprintf("waiting to join a cluster: %v", reason))
		select {
		case <-ctx.Done():
			return errs.New(errs.Unavailable, "cannot join the cluster; check --join, and that the cluster has a leader (%w)", cmp.Or(reason, ctx.Err()))
		case <-time.After(probeRetryInterval):
		}
	}
}

// isPermanent reports whether retrying after err is pointless.
func isPermanent(err error) bool {
	switch errs.CodeOf(err) {
	case errs.Exists, errs.Unsupported, errs.Invalid, errs.Forbidden, errs.Unauthenticated:
		return true
	}
	return false
}

func (h *Host) joinRound(ctx context.Context, seeds func(context.Context) ([]string, error)) (done bool, reason error) {
	addrs, err := seeds(ctx)
	if err != nil {
		return false, err
	}
	reason = errs.New(errs.Unavailable, "no addresses to join were found; check --join or --discover")
	for _, addr := range addrs {
		if addr == h.o.Self.Peer {
			continue
		}
		var got joinResponse
		if reason = h.callAddr(ctx, addr, methodJoin, joinRequest{Member: h.o.Self, Wait: h.o.Forming.Wait}, &got); reason != nil {
			if isPermanent(reason) {
				return false, reason
			}
			continue
		}
		for id, a := range got.Members {
			h.learnAddr(id, a)
		}
		return true, h.adopt(got.Cluster, got.Founders)
	}
	return false, reason
}

func (h *Host) callAddr(ctx context.Context, addr, method string, request, response any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	got, err := h.o.Transport.CallAddr(ctx, addr, method, body)
	if err != nil {
		return err
	}
	return json.Unmarshal(got, response)
}
