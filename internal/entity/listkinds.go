package entity

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Kinds returns one entry for each kind of each primary attachment. The caller merges them and fills in the node. It
// returns nil after Close.
func (d *Dispatcher) Kinds() []*gestav1.ServedKind {
	got := make(chan []*gestav1.ServedKind, 1)
	if !d.runOnLoop(func(c *Core) { got <- c.servedKinds() }) {
		return nil
	}
	select {
	case kinds := <-got:
		return kinds
	case <-d.ctx.Done():
		return nil
	}
}

func (p *handlerPool) servedKinds() (kinds []*gestav1.ServedKind) {
	for _, a := range p.attachments {
		state := "ready"
		switch {
		case a.isSecondary():
			continue
		case a.draining:
			state = "draining"
		case a.unresponsive || p.isUnresponsiveElsewhere(a):
			state = "unresponsive"
		}
		for _, b := range a.bindings {
			kinds = append(kinds, &gestav1.ServedKind{Name: b.kind.name, Handlers: []*gestav1.AttachedHandler{{
				Service: a.hello.Service, Process: a.name, Build: a.hello.Build, State: state,
				Commands:     slices.Sorted(maps.Keys(b.conf.Commands)),
				StateVersion: proto.Uint32(b.conf.Version), StateReads: b.conf.otherStateVersions(), Events: b.conf.eventTypes(),
			}}})
		}
	}
	return kinds
}

// isUnresponsiveElsewhere reports whether another node finds the process of a primary attachment unresponsive.
func (p *handlerPool) isUnresponsiveElsewhere(a *Attachment) bool {
	return slices.ContainsFunc(p.directory.peers, func(peer Peer) bool {
		return peer.Report != nil && slices.Contains(peer.Report.Unresponsive, a.processID)
	})
}

// otherStateVersions returns the state versions that the handler reads but does not write, in ascending order.
func (k *KindConfig) otherStateVersions() []uint32 {
	versions := slices.Compact(slices.Sorted(slices.Values(k.States.Versions)))
	return slices.DeleteFunc(versions, func(v uint32) bool { return v == k.Version })
}

// eventTypes returns the events that the handler reads, ordered by name.
func (k *KindConfig) eventTypes() (types []*gestav1.EventType) {
	for _, name := range slices.Sorted(maps.Keys(k.Events)) {
		e := k.Events[name]
		types = append(types, &gestav1.EventType{Name: name, Versions: slices.Sorted(slices.Values(e.Versions)), Type: e.Type})
	}
	return types
}
