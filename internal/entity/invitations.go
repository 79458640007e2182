package entity

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// The attachment that a process opens by itself is its primary. The primary's node invites the process to open a
// secondary attachment to every other replica of its kinds' shards, so that it is present wherever a leader is elected.

// An invitation is repeated while its attachment is missing. The delay doubles, because the address may be unreachable
// permanently.
const (
	minInvitationDelay = 250 * time.Millisecond
	maxInvitationDelay = 30 * time.Second
)

// Shards locates the shards that store entities. Its methods answer from memory, and are safe for concurrent use.
type Shards interface {
	// Self returns this node's replica ID, and NodeName its node ID.
	Self() uint64
	NodeName() string
	// Leader returns the replica ID of the leader of an entity's shard, or 0 if it is unknown.
	Leader(kind, key string) uint64
	// HasReplica reports whether another node has a replica of any shard of a kind.
	HasReplica(node uint64, kind string) bool
}

// invitationSchedule determines when a process may next be invited to one node.
type invitationSchedule struct {
	notBefore time.Time
	delay     time.Duration
}

// ticket names the primary attachment of a process, and the Report.Origin of the node to which it is invited.
type ticket struct {
	primary uint64
	origin  string
}

func (t ticket) encode() []byte {
	return append(binary.BigEndian.AppendUint64(nil, t.primary), t.origin...)
}

// decodeTicket returns the zero ticket for malformed input.
func decodeTicket(b []byte) ticket {
	const idBytes = 8
	if len(b) < idBytes {
		return ticket{}
	}
	return ticket{binary.BigEndian.Uint64(b), string(b[idBytes:])}
}

// primaryOf returns the primary attachment of the process that presents a ticket.
func (p *handlerPool) primaryOf(h *Hello) (primary process, err error) {
	t := decodeTicket(h.Ticket)
	if t.origin != p.cfg.IDPrefix {
		return primary, errTicket("it is for another node; check the advertised gRPC addresses")
	}
	for i := range h.Kinds {
		f := p.directory.fleet(h.Kinds[i].Name)
		at := slices.IndexFunc(f.processes, func(proc process) bool { return proc.ID == t.primary && proc.Primary == 0 })
		if at < 0 || f.processes[at].Profile != newProfile(&h.Kinds[i]).ID {
			return primary, errTicket("this node knows no primary attachment with this Hello; wait for the next invitation")
		}
		if f.isAttached(t.primary, localNode) {
			return primary, errTicket("the process is already attached to this node; use that attachment")
		}
		primary = f.processes[at]
	}
	return primary, nil
}

func errTicket(reason string) error {
	return errs.New(errs.Invalid, "the handler's ticket is not valid: %s", reason).With("field", "ticket")
}

// reconcileSecondaries sends the invitations that are due.
func (p *handlerPool) reconcileSecondaries() {
	for _, a := range p.attachments {
		if a.invitations != nil && !a.draining {
			p.invite(a)
		}
	}
}

// invite asks the process of a primary attachment to attach to the replicas that lack it.
func (p *handlerPool) invite(a *Attachment) {
	peers := p.directory.peers
	maps.DeleteFunc(a.invitations, func(origin string, _ invitationSchedule) bool {
		return !slices.ContainsFunc(peers, func(peer Peer) bool { return peer.Report != nil && peer.Report.Origin == origin })
	})
	for _, peer := range peers {
		if peer.Report == nil || peer.Address == "" {
			continue
		}
		origin := peer.Report.Origin
		schedule := a.invitations[origin]
		storesKind := func(b *binding) bool { return p.cfg.Shards.HasReplica(peer.Node, b.kind.name) }
		switch {
		case a.bindings[0].kind.fleet.isAttached(a.processID, peer.Node):
			a.shared = true
			schedule = invitationSchedule{notBefore: p.now.Add(minInvitationDelay)}
		case p.now.Before(schedule.notBefore):
		case slices.ContainsFunc(a.bindings, storesKind):
			schedule.delay = min(max(2*schedule.delay, minInvitationDelay), maxInvitationDelay)
			schedule.notBefore = p.now.Add(schedule.delay)
			a.frame.Invitations = append(a.frame.Invitations, handling.Invitation{
				NodeID: peer.Name, Address: peer.Address, Ticket: ticket{a.processID, origin}.encode(),
			})
			p.out.markDirty(a)
		default: // it has no replica yet
			schedule.notBefore = p.now.Add(time.Second)
		}
		a.invitations[origin] = schedule
	}
}
