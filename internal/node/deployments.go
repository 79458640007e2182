package node

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/health"
)

// reportHandlers passes a change of this node's handlers to the cluster host and to the other nodes.
func (n *Node) reportHandlers(kinds []entity.Serving) {
	var serving []cluster.ServiceHandlers
	for _, s := range kinds {
		serving = append(serving, cluster.ServiceHandlers(s))
	}
	n.engine.host.SetServing(serving)
	if n.engine.peers != nil {
		n.engine.peers.transport.BroadcastHealth()
	}
}

// livePeers implements gateway.EntityOptions.LivePeers.
func (n *Node) livePeers() (live []gateway.PeerHealth) {
	for _, other := range n.engine.host.Nodes() {
		h := &other.Health
		if other.Self || other.Unresponsive || h.Stopping || h.Started.IsZero() {
			continue
		}
		versions := map[string]uint32{}
		for _, s := range h.Serving {
			if s.Processes > 0 {
				versions[s.Kind] = s.Version
			}
		}
		live = append(live, gateway.PeerHealth{
			Node: other.Member.Replica, Origin: h.HandlerOrigin, Revision: h.HandlerRevision, StateVersions: versions,
			Name: other.Member.Node, Address: other.Member.GRPC,
		})
	}
	return live
}

// rollbackProblems reports the kinds with an attached build that cannot read all events.
func (n *Node) rollbackProblems() (problems []health.Problem) {
	for kind, limits := range n.gateway.RollbackLimits() {
		cause := "not every attached build of " + kind + " can serve all its entities: " + strings.Join(limits, "; ")
		problems = append(problems, health.Problem{Code: health.RollbackLimited, Subject: kind, Cause: cause})
	}
	return problems
}

// eventFieldProblems reports the kinds whose attached builds declare different fields for one version of an event.
func (n *Node) eventFieldProblems() (problems []health.Problem) {
	for kind, conflicts := range n.gateway.EventFieldConflicts() {
		cause := "the attached builds of " + kind + " disagree about the fields of an event: " + strings.Join(conflicts, "; ")
		problems = append(problems, health.Problem{Code: health.EventFieldIgnored, Subject: kind, Cause: cause})
	}
	return problems
}

// staleStateProblems reports the kinds with an attached build that does not reproduce an earlier state.
func (n *Node) staleStateProblems() (problems []health.Problem) {
	for _, s := range n.gateway.StaleStates() {
		subject := sensitive.Event(s.Kind, s.Key, s.Revision)
		name := sensitive.Mark(subject, "an entity of "+s.Kind, fmt.Sprintf("%s/%s", s.Kind, s.Key))
		code, reason := health.StaleSnapshots, "decide has modified the state, or fold or a migration has changed within"
		if s.Converted {
			code, reason = health.OldStatesDiffer, "the difference comes from the conversion by old_states to"
		}
		cause := fmt.Sprintf("%s at revision %d of %s differs from the state that build %q computes from the events; "+
			"%s state version %d", s.Origin, s.Revision, name, s.Build, reason, s.Version)
		problems = append(problems, health.Problem{Code: code, Subject: s.Kind, Cause: cause})
	}
	return problems
}

// droppedFieldWindow is how long a dropped field is reported.
const droppedFieldWindow = 10 * time.Minute

// maxDroppedFields limits the fields that are reported for one kind.
const maxDroppedFields = 8

// droppedFields holds the distinct fields that commands have lost most recently on this node. It keeps several, so that
// a field which callers always send in vain does not hide a new one.
type droppedFields struct {
	mu     sync.Mutex
	byKind map[string][]droppedField // oldest first
}

type droppedField struct {
	command, field, build string
	at                    time.Time
}

func (d *droppedFields) record(kind, command, field, build string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.byKind == nil {
		d.byKind = map[string][]droppedField{}
	}
	recent := slices.DeleteFunc(d.byKind[kind], func(f droppedField) bool { return f.command == command && f.field == field })
	if len(recent) == maxDroppedFields {
		recent = slices.Delete(recent, 0, 1)
	}
	d.byKind[kind] = append(recent, droppedField{strings.Clone(command), field, build, time.Now()})
}

func (d *droppedFields) problems() (problems []health.Problem) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for kind, recent := range d.byKind {
		var causes []string
		for _, f := range recent {
			if time.Since(f.at) < droppedFieldWindow {
				causes = append(causes, f.describe(kind))
			}
		}
		if causes == nil {
			delete(d.byKind, kind)
			continue
		}
		cause := strings.Join(causes, "; ")
		problems = append(problems, health.Problem{Code: health.CommandFieldDropped, Subject: kind, Cause: cause})
	}
	return problems
}

func (f *droppedField) describe(kind string) string {
	subject := sensitive.Subject{Topics: []string{kind}, Read: f.at} // the name comes from the caller's data
	field := sensitive.Mark(subject, "a field", fmt.Sprintf("the field %.200q", f.field))
	return fmt.Sprintf("command %s of %s was decided without %s, which build %q does not declare",
		f.command, kind, field, f.build)
}
