package readiness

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
const requestTimeout = 10 * time.Second

// Reporter reports whether the node is ready, with the results of its checks.
type Reporter interface {
	Ready() (bool, []gateway.Check)
}

// Probes serves the probe endpoints.
type Probes struct {
	starting Reporter
	gateway  atomic.Pointer[gateway.Gateway]
	server   *http.Server
}

// NewProbes returns a server that has not been started. It obtains the node's readiness from starting.
func NewProbes(starting Reporter) *Probes {
	d := &Probes{starting: starting}
	routes := http.NewServeMux()
	alive := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "OK") }
	routes.HandleFunc("GET /alive", alive)
	routes.HandleFunc("GET /startup", alive)
	routes.HandleFunc("GET /ready", d.ready)
	routes.HandleFunc("GET /cluster/members", d.members)
	routes.HandleFunc("GET /cluster/members/{$}", d.members)
	routes.HandleFunc("GET /bootstrap/seed-nodes", d.seeds)
	d.server = &http.Server{
		Handler: routes, ReadTimeout: requestTimeout, WriteTimeout: requestTimeout, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10,
	}
	return d
}

// Serve accepts connections on l until Close is called, then closes l.
func (d *Probes) Serve(l net.Listener) error {
	if err := d.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// Open stores the gateway, which enables authentication and the membership endpoints.
func (d *Probes) Open(g *gateway.Gateway) { d.gateway.Store(g) }

// Close waits for in-flight requests, and aborts them if ctx is done first.
func (d *Probes) Close(ctx context.Context) error {
	err := d.server.Shutdown(ctx)
	if err != nil {
		_ = d.server.Close()
	}
	return err
}

// caller authenticates the request and reports whether it has the observe permission. Before Open, every request has
// it.
func (d *Probes) caller(r *http.Request) (caller gateway.Caller, canObserve bool) {
	g := d.gateway.Load()
	if g == nil {
		return caller, true
	}
	caller.Addr = r.RemoteAddr
	var err error
	caller.Identity, err = g.Identify(r.Context(), authz.NewCredential(r.Header.Values, r.TLS, r.RemoteAddr))
	return caller, err == nil && g.Sees(caller, authz.Observe, nil)
}

func (d *Probes) ready(w http.ResponseWriter, r *http.Request) {
	ready, checks := d.starting.Ready()
	if ready {
		_, _ = io.WriteString(w, "OK")
		return
	}
	_, canObserve := d.caller(r)
	var reasons []string
	for _, c := range checks {
		switch {
		case c.OK:
		case canObserve:
			reasons = append(reasons, c.Reason)
		default:
			reasons = append(reasons, c.Name)
		}
	}
	http.Error(w, "Not Healthy: "+strings.Join(reasons, "; "), http.StatusInternalServerError)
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

func (d *Probes) nodes(r *http.Request) (n nodes, err error) {
	g := d.gateway.Load()
	if g == nil {
		return n, errors.New("node is starting")
	}
	caller, canObserve := d.caller(r)
	if !canObserve {
		return n, errors.New("access control is enforced; send a token with the observe permission")
	}
	s, err := gestav1.NewClusterClient(g.AdminConn(caller)).Status(r.Context(), &gestav1.ClusterStatusRequest{})
	if err != nil {
		return n, err
	}
	n.members, n.unreachable = []member{}, []member{}
	for _, node := range s.GetNodes() {
		m := member{Node: address(node), UID: node.GetNodeId(), Status: "Up"}
		switch node.GetState() {
		case gateway.NodeStopping, gateway.NodeDraining:
			m.Status = "Leaving"
		case gateway.NodeNotReady:
			m.Status = "Joining"
		}
		if node.GetNodeId() == s.GetNodeId() {
			n.self = m.Node
		}
		if len(s.GetGroups()) > 0 && node.GetNodeId() == s.GetGroups()[0].GetLeader() {
			n.leader = m.Node
		}
		n.members = append(n.members, m)
		if node.GetState() == gateway.NodeUnresponsive {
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

func (d *Probes) members(w http.ResponseWriter, r *http.Request) {
	n, err := d.nodes(r)
	writeJSON(w, map[string]any{"selfNode": n.self, "leader": n.leader, "members": n.members, "unreachable": n.unreachable}, err)
}

func (d *Probes) seeds(w http.ResponseWriter, r *http.Request) {
	n, err := d.nodes(r)
	writeJSON(w, map[string]any{"selfNode": n.self, "seedNodes": n.members}, err)
}

func writeJSON(w http.ResponseWriter, body any, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(body)
}
