// Package probes serves the health and membership endpoints of Chief of State's management port.
//
//	/ready                 200 if the node is ready, otherwise 500 with the reason
//	/alive, /startup       200 while the process is responsive
//	/cluster/members       the cluster's nodes
//	/bootstrap/seed-nodes  the nodes, in Chief of State's bootstrap format
//
// In enforced mode, the reasons and the node list require the observe permission. Other callers see only the names of
// the failing checks.
package probes

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/gateway"
)

// requestTimeout bounds reading a request and writing its response.
const answerWithin = 10 * time.Second

// Starting reports whether the node is ready, with the results of its checks.
type Starting interface {
	Ready() (bool, []gateway.Check)
}

// Server serves the probe endpoints.
type Door struct {
	starting Starting
	gate     atomic.Pointer[gateway.Gateway]
	server   *http.Server
}

// New returns a server that has not been started. It obtains the node's readiness from starting.
func New(starting Starting) *Door {
	d := &Door{starting: starting}
	routes := http.NewServeMux()
	alive := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "OK") }
	routes.HandleFunc("GET /alive", alive)
	routes.HandleFunc("GET /startup", alive)
	routes.HandleFunc("GET /ready", d.ready)
	routes.HandleFunc("GET /cluster/members", d.members)
	routes.HandleFunc("GET /cluster/members/{$}", d.members)
	routes.HandleFunc("GET /bootstrap/seed-nodes", d.seeds)
	d.server = &http.Server{
		Handler: routes, ReadTimeout: answerWithin, WriteTimeout: answerWithin, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10,
	}
	return d
}

// Serve accepts connections on l until Close is called, then closes l.
func (d *Door) Serve(l net.Listener) error {
	if err := d.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// Open gives the server access to the gateway.
func (d *Door) Open(g *gateway.Gateway) { d.gate.Store(g) }

// Close waits for in-flight requests, and aborts them if ctx is done first.
func (d *Door) Close(ctx context.Context) error {
	err := d.server.Shutdown(ctx)
	if err != nil {
		_ = d.server.Close()
	}
	return err
}

// caller authenticates the request and reports whether it has the observe permission. Before Open, every request has
// it.
func (d *Door) caller(r *http.Request) (who gateway.Caller, observes bool) {
	g := d.gate.Load()
	if g == nil {
		return who, true
	}
	who.Addr = r.RemoteAddr
	var err error
	who.Identity, err = g.Identify(r.Context(), authz.NewCredential(r.Header.Get, r.TLS, r.RemoteAddr))
	return who, err == nil && g.Sees(who, authz.Observe, nil)
}

func (d *Door) ready(w http.ResponseWriter, r *http.Request) {
	ready, checks := d.starting.Ready()
	if ready {
		_, _ = io.WriteString(w, "OK")
		return
	}
	_, observes := d.caller(r)
	var why []string
	for _, c := range checks {
		switch {
		case c.OK:
		case observes:
			why = append(why, c.Reason)
		default:
			why = append(why, c.Name)
		}
	}
	http.Error(w, "Not Healthy: "+strings.Join(why, "; "), http.StatusInternalServerError)
}

// member describes a node in Chief of State's JSON format.
type member struct {
	Node   string `json:"node"`
	UID    string `json:"nodeUid,omitempty"`
	Status string `json:"status"`
}

// nodes is the cluster membership as seen by this node.
type nodes struct {
	self, leader string
	members      []member
	unreachable  []member
}

func (d *Door) nodes(r *http.Request) (n nodes, err error) {
	g := d.gate.Load()
	if g == nil {
		return n, errors.New("node is starting")
	}
	who, observes := d.caller(r)
	if !observes {
		return n, errors.New("access control is enforced; send a token with the observe permission")
	}
	s, err := gestav1.NewClusterClient(g.As(who)).Status(r.Context(), &gestav1.ClusterStatusRequest{})
	if err != nil {
		return n, err
	}
	n.members, n.unreachable = []member{}, []member{}
	for _, one := range s.GetNodes() {
		m := member{Node: address(one), UID: one.GetNodeId(), Status: "Up"}
		switch one.GetState() {
		case gateway.NodeStopping, gateway.NodeDraining:
			m.Status = "Leaving"
		case gateway.NodeNotReady:
			m.Status = "Joining"
		}
		if one.GetNodeId() == s.GetNodeId() {
			n.self = m.Node
		}
		if len(s.GetGroups()) > 0 && one.GetNodeId() == s.GetGroups()[0].GetLeader() {
			n.leader = m.Node
		}
		n.members = append(n.members, m)
		if one.GetState() == gateway.NodeSilent {
			n.unreachable = append(n.unreachable, m)
		}
	}
	return n, nil
}

// address returns a URL with the node's peer address, or with its ID for a standalone node.
func address(n *gestav1.ClusterNode) string {
	if n.GetPeerAddress() == "" {
		return "gesta://" + n.GetNodeId()
	}
	return "gesta://" + n.GetPeerAddress()
}

func (d *Door) members(w http.ResponseWriter, r *http.Request) {
	n, err := d.nodes(r)
	answer(w, map[string]any{"selfNode": n.self, "leader": n.leader, "members": n.members, "unreachable": n.unreachable}, err)
}

func (d *Door) seeds(w http.ResponseWriter, r *http.Request) {
	n, err := d.nodes(r)
	answer(w, map[string]any{"selfNode": n.self, "seedNodes": n.members}, err)
}

func answer(w http.ResponseWriter, what any, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(what)
}
