package entity

import (
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// During a rolling deployment, the builds of a service support different commands, fields and events, so each call must
// be routed to a build that fits it. The gateway chooses a node (Core.Owner), which checks again when it chooses one of
// its handlers. Events are checked when they are loaded.

// placement is the choice of a handler for a call.
type placement struct {
	binding *binding
	loss    loss
	fleet   *fleet // the choice is valid for as long as this is the kind's fleet
}

// choose selects the local handler for a call. hash is that of the entity's key, and current is its handler, if it has
// one that it may keep. choose returns an error if no build fits, or with ReasonMoved if one on another node fits
// better. It returns neither a handler nor an error if the call must wait because this node has no handler.
func (k *kind) choose(hash uint64, n requirements, current *binding) (placement, error) {
	f := k.fleet
	if current != nil {
		lost := f.loss(current.profile, n)
		isIdeal := lost == 0 && !current.attachment.unresponsive && !n.call.prefersOtherVersion(current.profile)
		if isIdeal || (len(f.profiles) == 1 && lost != lossUnfit) {
			return placement{current, lost, f}, nil
		}
	}
	var best *binding
	bestRank := rank{loss: lossUnfit}
	least := lossUnfit
	minLossInVersion := lossUnfit // among the builds that write the preferred state version
	for _, p := range f.profiles {
		r := rank{loss: f.loss(p, n), otherVersion: n.call.prefersOtherVersion(p)}
		least = min(least, r.loss)
		if !r.otherVersion {
			minLossInVersion = min(minLossInVersion, r.loss)
		}
		for _, b := range k.bindings {
			r.unresponsive = b.attachment.unresponsive
			r.moves = b != current
			r.score = ^mix(hash ^ b.attachment.hash)
			if b.profile.ID == p.ID && r.beats(bestRank) {
				best, bestRank = b, r
			}
		}
	}
	if bestRank.otherVersion && minLossInVersion.equals(least, f.confinesTypes) {
		// The last local handler of that version may have left since the call was routed.
		if owner := f.route(localNode, n.call); owner != nil && owner.node != localNode {
			return placement{}, errMoved(n)
		}
	}
	switch {
	case best != nil && bestRank.loss.equals(least, f.confinesTypes || n.staysLocal):
		return placement{best, bestRank.loss, f}, nil
	case least == lossUnfit && (len(f.processes) > 0 || n.call.isExactRead()):
		return placement{}, f.errUnfit(n)
	case len(k.bindings) == 0:
		return placement{}, nil
	}
	return placement{}, errMoved(n)
}

// choose is like kind.choose, for a queued command. It stores the result, so that the payload is usually scanned once.
func (cmd *command) choose(current *binding) (b *binding, err error) {
	e := cmd.entity
	if current == nil || cmd.placement.binding != current || cmd.placement.fleet != e.kind.fleet {
		cmd.unreadable.mismatches = cmd.unreadable.mismatches.with(e.mismatches...)
		if cmd.needsNewProfile() {
			return nil, errMoved(cmd.requirements())
		}
		cmd.placement, err = e.kind.choose(e.hash, cmd.requirements(), current)
	}
	return cmd.placement.binding, err
}

// requirements returns the command's requirements, including the events that loads of its entity have found.
func (cmd *command) requirements() requirements {
	return requirements{call: cmd.call, found: cmd.unreadable}
}

// place returns the handler for an entity's next command. If it returns nil, it has made the entity wait, or has taken
// the command out of the queue and continued with the next. An entity that moves to another handler loses its session
// and cached state.
func (x *executor) place(e *entity) *binding {
	cmd := e.queue.first
	current := e.binding
	if e.epoch != e.kind.epoch || (current != nil && current.attachment.detached) {
		current = nil
	}
	b, err := cmd.choose(current)
	switch {
	case err != nil:
		x.decline(e.queue.pop(), err)
		x.advance(e)
		return nil
	case b == e.binding:
	case cmd.call.Command == "" && current != nil && e.session != 0 && cmd.call.prefersOtherVersion(current.profile):
		x.folds.query(cmd.call, currentRevision) // leaves the session intact
		x.commands.drop(e.queue.pop())
		x.advance(e)
		return nil
	default:
		x.entities.dropSession(e)
		x.entities.cacheState(e, nil)
	}
	e.binding = b
	e.epoch = e.kind.epoch
	if b == nil {
		e.awaitHandler()
	}
	return b
}

// reportDropped notifies the listener if the handler that receives a command does not read all its fields.
func (x *executor) reportDropped(cmd *command) {
	chosen := &cmd.placement
	if chosen.loss == 0 || x.cfg.Listener.FieldDropped == nil {
		return
	}
	dropped, _ := chosen.binding.profile.dropped(cmd.call)
	for _, path := range dropped.Paths {
		x.cfg.Listener.FieldDropped(cmd.entity.kind.name, cmd.call.Command, path, chosen.binding.process.Build)
	}
}

// hashOf returns a hash that is stable across nodes and restarts, because it determines the placement of keys.
func hashOf(s string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(s) {
		h = (h ^ uint64(s[i])) * 1099511628211
	}
	return mix(h)
}

// mix is the splitmix64 finalizer.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// canLoad reports whether the handler folds or skips events of a type and version, either as stored or after a schema
// migration.
func (k *KindConfig) canLoad(typ []byte, version uint32) bool {
	return k.accepts(typ, version) || k.migrations != nil && k.migrations().CanMigrate([]byte(k.Name), typ, version, k.accepts)
}

// accepts reports whether the handler has declared that it folds or skips events of a type and version.
func (k *KindConfig) accepts(typ []byte, version uint32) bool {
	return k.readsEvent(typ, version) || k.ignores(typ, version)
}

// command returns the message types of the named command, and whether the handler supports it. The empty name, a state
// query, is always supported.
func (k *KindConfig) command(name string) (CommandType, bool) {
	t, ok := k.Commands[name]
	return t, ok || k.Commands == nil || name == ""
}

// unreadableVersions returns the distinct types and versions among encoded events that the handler neither folds nor
// skips. The events must already be migrated.
func (k *KindConfig) unreadableVersions(events [][]byte) (missing []eventVersion) {
	if k.Events == nil {
		return nil
	}
	for _, e := range events {
		var view eventwire.View
		if eventwire.ViewRecorded(e, &view) != nil {
			continue // the handler reports the malformed event
		}
		number := eventwire.ViewVersion(view.Event)
		if k.accepts(view.Type, number) {
			continue
		}
		if v := (eventVersion{string(view.Type), number}); !slices.Contains(missing, v) {
			missing = append(missing, v)
		}
	}
	return missing
}

// formatVersions formats event versions as a sorted, comma-separated list for a message. A long list is truncated.
func formatVersions(versions []eventVersion) string {
	texts := make([]string, len(versions))
	for i, v := range versions {
		texts[i] = v.typ + " version " + strconv.FormatUint(uint64(v.version), 10)
	}
	sort.Strings(texts)
	return joinTruncated(texts)
}

// joinTruncated joins the first 32 strings and appends the number of the rest.
func joinTruncated(texts []string) string {
	const limit = 32
	if more := len(texts) - limit; more > 0 {
		return strings.Join(texts[:limit], ", ") + fmt.Sprintf(" and %d more", more)
	}
	return strings.Join(texts, ", ")
}

// errNoHandler returns the error for a call that gave up waiting for a handler. It names the cause: none is attached, or
// the last process is protected from a suspect.
func errNoHandler(k *kind, key string) error {
	if len(k.bindings) == 0 {
		return errs.New(errs.Unavailable, "no handler is attached for entity kind %s; nothing was executed; start a handler to run commands or compute states (see docs/concepts/entities-and-snapshots.md)", k.name).With("reason", "no_handler").With("kind", k.name)
	}
	return errLastProcessProtected(k.name, key)
}
