package node

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/gateway"
)

// Door answers at an address of a node.
type Door interface {
	// Serve answers on l until Close, and closes it. Before Open it answers with what the node waits for.
	Serve(l net.Listener) error
	// Open lets calls through to the gateway.
	Open(g *gateway.Gateway)
	// Close lets what is under way finish. When ctx ends first, it cuts that off and returns ctx's error.
	Close(ctx context.Context) error
}

// stage says when a listener serves.
type stage int

const (
	// always is from the first moment to the last: for who looks into the node.
	always stage = iota
	// forClients is from the open data folder on, until the node is drained. Their connections are counted.
	forClients
	// forNodes is as long as there is an engine.
	forNodes
)

// entry describes a listener.
type entry struct {
	name    string // for log lines
	setting string // that has the address
	stage   stage
	door    func(*Node) Door
	cutOff  string // what the log says when its calls did not finish in time; empty: nothing
}

// entries are the listeners of every node; those without an address are left out. A new one is a line here, and a
// setting.
func entries() []entry {
	return []entry{
		{"grpc", "grpc", forClients, (*Node).grpcDoor, "canceled in-flight gRPC requests"},
		{"http", "http", forClients, (*Node).httpDoor, "canceled in-flight HTTP requests"},
		{"peer", "peer_listen", forNodes, (*Node).peerDoor, ""},
		{"admin", "admin", always, (*Node).adminDoor, ""},
	}
}

// address is where a listener is to listen.
type address struct {
	entry
	addr string
}

// addresses are those of a configuration.
func (c *Config) addresses() (all []address) {
	for _, e := range entries() {
		if f, _ := FieldOf(e.setting); f.Get(c) != "" || f.Default != "" {
			all = append(all, address{e, f.Get(c)})
		}
	}
	return all
}

// clientAddresses are those at which everybody may call who reaches them.
func (c *Config) clientAddresses() []address {
	return slices.DeleteFunc(c.addresses(), func(a address) bool { return a.stage != forClients })
}

// listener is an address that is taken, and what answers there.
type listener struct {
	address
	net.Listener
	served Door // nil: not yet
}

type listeners []*listener

// listen takes the addresses, before anything is written, so that a start that cannot work changes nothing.
func listen(on Network, at []address) (all listeners, err error) {
	for _, a := range at {
		l, err := listenOn(on, a.setting, a.addr)
		if err != nil {
			all.release()
			return nil, err
		}
		all = append(all, &listener{address: a, Listener: l})
	}
	return all, nil
}

// at returns the listener of a name; nil: there is none.
func (all listeners) at(name string) net.Listener {
	for _, l := range all {
		if l.name == name {
			return l.Listener
		}
	}
	return nil
}

// addr is where the listener of a name listens, with the port that was taken for port 0; empty: nowhere.
func (all listeners) addr(name string) string {
	if l := all.at(name); l != nil {
		return l.Addr().String()
	}
	return ""
}

// open lets calls through to the gateway.
func (all listeners) open(g *gateway.Gateway) {
	for _, l := range all {
		l.served.Open(g)
	}
}

// setReady has those doors tell their clients whether the node is ready that know how.
func (all listeners) setReady(ready bool) {
	for _, l := range all {
		if d, ok := l.served.(interface{ SetReady(bool) }); ok {
			d.SetReady(ready)
		}
	}
}

// connections returns how many clients are connected by gRPC.
func (all listeners) connections() (n int) {
	for _, l := range all {
		if d, ok := l.served.(interface{ Connections() int }); ok {
			n += d.Connections()
		}
	}
	return n
}

// release gives up addresses; those that are served already are closed by then.
func (all listeners) release() {
	for _, l := range all {
		_ = l.Close()
	}
}

// serve has the doors of a stage answer. One that stops by itself is reported to whoever waits on Failed.
func (n *Node) serve(at stage) {
	for _, l := range n.listeners {
		if l.stage != at {
			continue
		}
		l.served = l.door(n)
		taken := l.Listener
		if at == forClients {
			taken = n.clients.within(taken)
		}
		n.serving.Go(func() {
			if err := l.served.Serve(taken); err != nil {
				if !errors.Is(err, net.ErrClosed) { // which is how one ends with its node
					n.log.Error("listener stopped", "door", l.name, "error", err)
				}
				n.fail(err)
			}
		})
	}
}

// closeDoors drains those of a stage at once: a call that one of them waits for takes no time from the others.
func (n *Node) closeDoors(ctx context.Context, at stage) {
	var doors sync.WaitGroup
	for _, l := range n.listeners {
		if l.stage != at || l.served == nil {
			continue
		}
		doors.Go(func() {
			if err := l.served.Close(ctx); err != nil && l.cutOff != "" {
				n.log.Warn(l.cutOff, "error", err)
			}
		})
	}
	doors.Wait()
}
