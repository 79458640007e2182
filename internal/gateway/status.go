package gateway

import (
	"context"
	"strings"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/router"
)

// States of a node, as reported in gestav1.ClusterNode.State.
const (
	NodeReady        = "ready"
	NodeNotReady     = "not_ready"
	NodeDraining     = "draining"
	NodeStopping     = "stopping"
	NodeUnresponsive = "silent" // no message received for several seconds
)

// Disk describes the volume of the data directory: its free space, the required minimum and its size, in bytes.
type Disk struct {
	Free, Floor uint64
	Total       uint64 // 0 if unknown
}

// SetDisk records the result of the latest disk space check.
func (g *Gateway) SetDisk(d Disk) { g.disk.Store(&d) }

// Disk returns the result of the latest disk space check, and false if there has been none.
func (g *Gateway) Disk() (Disk, bool) {
	if d := g.disk.Load(); d != nil {
		return *d, true
	}
	return Disk{}, false
}

// Check is the result of one readiness check.
type Check struct {
	Name   string `json:"name"`
	OK     bool   `json:"ok"`
	Reason string `json:"reason,omitempty"` // cause of the failure, or a warning if OK is true
}

// Ready reports whether the node can serve calls, and returns the result of each check. It does not cover individual
// shards; the cluster status does.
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

// ErrStarting returns the error for a call that arrives before the node is serving. The message lists the reasons from
// checks.
func ErrStarting(checks []Check) *errs.Error {
	return errs.New(errs.Unavailable, "%s", strings.Join(reasons(checks), "; ")).With("reason", "starting")
}

// reasons returns the failure reasons and warnings of the checks.
func reasons(checks []Check) (reason []string) {
	for _, c := range checks {
		if c.Reason != "" {
			reason = append(reason, c.Reason)
		}
	}
	return reason
}

// clusterCheck passes if the node has caught up with the cluster and can forward calls to the leaders.
func (g *Gateway) clusterCheck() Check {
	if g.clusterReady == nil {
		return Check{Name: "cluster", OK: true}
	}
	ok, reason := g.clusterReady()
	return Check{Name: "cluster", OK: ok, Reason: strings.Join(reason, "; ")}
}

// nodeServer implements the Node service.
type nodeServer struct {
	gestav1.UnimplementedNodeServer
	gateway *Gateway
	catalog Topics
	log     *router.Router
	clock   clock.Clock
}

// Status returns this node's own view of its status. A caller without Observe permission gets only the node's identity
// and readiness.
func (n nodeServer) Status(ctx context.Context, _ *gestav1.StatusRequest) (*gestav1.StatusResponse, error) {
	g := n.gateway
	ready, checks := g.Ready()
	s := &gestav1.StatusResponse{
		NodeId: g.identity.NodeID, ClusterId: g.identity.ClusterID, Version: g.identity.Version,
		Ready: ready,
	}
	if name := g.identity.ClusterName; name != "" {
		s.ClusterName = &name
	}
	if open := g.identity.CORSAnyOrigin; open {
		s.CorsAnyOrigin = &open
	}
	if !g.auth.IsAllowed(admin.CallerOf(ctx), authz.Observe, nil) {
		return s, nil
	}
	s.Uptime, s.Reasons, s.Topics = durationpb.New(n.clock.Now().Sub(g.identity.Started)), reasons(checks), uint32(n.catalog.TopicCount())
	if d := g.disk.Load(); d != nil {
		s.DiskFreeBytes, s.DiskFloorBytes = d.Free, d.Floor
	}
	s.Shards = n.log.Status()
	return s, nil
}
