package gateway

import (
	"context"
	"strings"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/errs"
)

// Disk is the volume of the data folder, in bytes.
type Disk struct {
	Free, Floor uint64
}

// SetDisk tells what the last look at the volume found.
func (g *Gateway) SetDisk(d Disk) { g.disk.Store(&d) }

// Check is one thing that must hold for the node to be ready.
type Check struct {
	Name   string `json:"name"`
	OK     bool   `json:"ok"`
	Reason string `json:"reason,omitempty"` // why it does not hold, or what is to be known although it does
}

// Ready reports whether the node can take calls, and check by check why not. It says nothing of single shards: see ClusterStatus.
func (g *Gateway) Ready() (bool, []Check) {
	checks := []Check{g.clusterCheck(), g.diskCheck(), g.drainCheck()}
	for _, own := range g.checks {
		checks = append(checks, own())
	}
	for _, c := range checks {
		if !c.OK {
			return false, checks
		}
	}
	return true, checks
}

// ErrStarting is what a call gets that comes before the node serves. The checks tell what it waits for.
func ErrStarting(checks []Check) *errs.Error {
	return errs.New(errs.Unavailable, "%s", strings.Join(reasons(checks), "; ")).With("reason", "starting")
}

func reasons(checks []Check) (why []string) {
	for _, c := range checks {
		if c.Reason != "" {
			why = append(why, c.Reason)
		}
	}
	return why
}

// clusterCheck holds when the node has caught up with its cluster, and can bring calls to the leaders.
func (g *Gateway) clusterCheck() Check {
	if g.cluster == nil {
		return Check{Name: "cluster", OK: true}
	}
	ok, why := g.cluster.Ready()
	return Check{Name: "cluster", OK: ok, Reason: strings.Join(why, "; ")}
}

func (g *Gateway) diskCheck() Check {
	if err := g.refusal.Load(); err != nil {
		return Check{Name: "disk", Reason: err.Error()}
	}
	return Check{Name: "disk", OK: true}
}

func (g *Gateway) drainCheck() Check {
	if g.draining.Load() {
		return Check{Name: "draining", Reason: "node is shutting down"}
	}
	return Check{Name: "draining", OK: true}
}

// nodeServer is the service Node.
type nodeServer struct {
	gestav1.UnimplementedNodeServer
	gate *Gateway
}

// Status describes this node as it sees itself. Who may not observe learns which node it is, and whether it is ready.
func (n nodeServer) Status(ctx context.Context, _ *gestav1.StatusRequest) (*gestav1.StatusResponse, error) {
	g := n.gate
	ready, checks := g.Ready()
	s := &gestav1.StatusResponse{
		NodeId: g.identity.NodeID, ClusterId: g.identity.ClusterID, Version: g.identity.Version,
		Ready: ready,
	}
	if !g.auth.Sees(admin.CallerOf(ctx), authz.Observe, nil) {
		return s, nil
	}
	s.Uptime, s.Reasons, s.Topics = durationpb.New(g.clock.Now().Sub(g.identity.Started)), reasons(checks), uint32(g.topics.Count())
	if d := g.disk.Load(); d != nil {
		s.DiskFreeBytes, s.DiskFloorBytes = d.Free, d.Floor
	}
	s.Shards = g.log.Status()
	return s, nil
}
