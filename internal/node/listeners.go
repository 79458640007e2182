package node

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/gateway"
)

// Server serves one protocol on one of a node's listeners.
type Server interface {
	// Serve serves requests on l until Close is called, and then closes l. Until Open is called, it responds with the
	// reason why the node is not ready.
	Serve(l net.Listener) error
	// Open starts passing requests to the gateway.
	Open(g *gateway.Gateway)
	// Close waits for in-flight requests to finish. If ctx is done first, it aborts them and returns ctx's error.
	Close(ctx context.Context) error
}

// stage is the part of the node's lifetime during which a listener is served.
type stage int

const (
	// stageAlways lasts from the start of the node until it is drained. It is for diagnostics.
	stageAlways stage = iota
	// stageClients lasts from the opening of the data directory until the node is drained. Connections count toward the
	// client connection limit.
	stageClients
	// stagePeers lasts as long as the engine exists.
	stagePeers
)

// listenerSpec describes a listener.
type listenerSpec struct {
	name         string // used in log messages
	setting      string // the setting that holds the address
	stage        stage
	newServer    func(*Node) Server
	abortMessage string       // logged if requests are aborted at shutdown; may be empty
	port         *DelayedPort // nil if the port opens immediately
}

// builtinListeners returns the listeners that every node supports. A new listener needs an entry in this list and a
// setting for its address.
func builtinListeners() []listenerSpec {
	return []listenerSpec{
		{"grpc", "grpc", stageClients, (*Node).newGRPCServer, "canceled in-flight gRPC requests", nil},
		{"http", "http", stageClients, (*Node).newHTTPServer, "canceled in-flight HTTP requests", nil},
		{"peer", "peer_listen", stagePeers, (*Node).newPeerServer, "", nil},
		{"admin", "admin", stageAlways, (*Node).newProfileServer, "", nil},
	}
}

// address is a listener's description together with its configured address.
type address struct {
	listenerSpec
	addr string
}

// addresses returns the addresses of the built-in listeners, omitting optional listeners that are not configured.
func (c *Config) addresses() (all []address) {
	for _, e := range builtinListeners() {
		if f, _ := FieldOf(e.setting); f.Get(c) != "" || f.Default != "" {
			all = append(all, address{e, f.Get(c)})
		}
	}
	return all
}

// clientAddresses returns the addresses of the client-facing listeners.
func (c *Config) clientAddresses() []address {
	return slices.DeleteFunc(c.addresses(), func(a address) bool { return a.stage != stageClients })
}

// listener is a bound address and the server that handles it.
type listener struct {
	address
	net.Listener
	server Server // nil until the listener's stage begins
}

type listeners []*listener

// listen binds all addresses. It runs before anything is written, so that a start with an unusable address changes
// nothing.
func listen(on Network, at []address) (all listeners, err error) {
	for _, a := range at {
		l, err := a.listen(on)
		if err != nil {
			all.release()
			return nil, err
		}
		all = append(all, &listener{address: a, Listener: l})
	}
	return all, nil
}

func (a address) listen(on Network) (net.Listener, error) {
	if a.port != nil {
		return a.port, a.port.prepare(on, a)
	}
	return listenOn(on, a.setting, a.addr)
}

// byName returns the listener with the given name, or nil if there is none.
func (all listeners) byName(name string) net.Listener {
	for _, l := range all {
		if l.name == name {
			return l.Listener
		}
	}
	return nil
}

// addr returns the bound address of the named listener, or "" if there is none. It has the actual port if port 0 was
// configured.
func (all listeners) addr(name string) string {
	if l := all.byName(name); l != nil {
		return l.Addr().String()
	}
	return ""
}

// open makes every server start passing requests to the gateway.
func (all listeners) open(g *gateway.Gateway) {
	for _, l := range all {
		l.server.Open(g)
	}
}

// openGated makes the servers of the admin API pass on the calls with admin.Call.WhileGated.
func (all listeners) openGated(g *gateway.Gateway) {
	for _, l := range all {
		if d, ok := l.server.(interface{ OpenGated(*gateway.Gateway) }); ok {
			d.OpenGated(g)
		}
	}
}

// setReady reports the node's readiness to the servers that expose it to clients.
func (all listeners) setReady(ready bool) {
	for _, l := range all {
		if d, ok := l.server.(interface{ SetReady(bool) }); ok {
			d.SetReady(ready)
		}
	}
}

// connections returns the number of open gRPC connections.
func (all listeners) connections() (n int) {
	for _, l := range all {
		if d, ok := l.server.(interface{ Connections() int }); ok {
			n += d.Connections()
		}
	}
	return n
}

// release closes all listeners. The servers of those that were being served must already be closed.
func (all listeners) release() {
	for _, l := range all {
		_ = l.Close()
	}
}

// serve starts the servers of a stage. If one stops unexpectedly, its error is delivered on Failed.
func (n *Node) serve(at stage) {
	for _, l := range n.listeners {
		if l.stage != at {
			continue
		}
		l.server = l.newServer(n)
		taken := l.Listener
		if at == stageClients {
			taken = n.clients.wrap(taken)
		}
		n.serving.Go(func() {
			if err := l.server.Serve(taken); err != nil {
				if !errors.Is(err, net.ErrClosed) { // expected during shutdown
					n.log.Error("listener stopped", "door", l.name, "error", err)
				}
				n.fail(err)
			}
		})
	}
}

// closeServers drains the servers of a stage concurrently, so that a slow request on one does not use up the drain
// timeout of the others.
func (n *Node) closeServers(ctx context.Context, at stage) {
	var wg sync.WaitGroup
	for _, l := range n.listeners {
		if l.stage != at || l.server == nil {
			continue
		}
		wg.Go(func() {
			if err := l.server.Close(ctx); err != nil && l.abortMessage != "" {
				n.log.Warn(l.abortMessage, "error", err)
			}
		})
	}
	wg.Wait()
}
