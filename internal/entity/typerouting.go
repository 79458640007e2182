package entity

import (
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// While the declared types of a kind's builds differ, a call prefers a build whose types accept its command and the
// entity's stored data. Types never make a build unfit, because a decoder may accept more than it declares.

// typeLosses has the loss for each fit. One rejection outweighs the dropped fields of the command and the events.
var typeLosses = [...]loss{declared.Fits: 0, declared.Drops: 1, declared.Rejects: 4}

// compareTypes records whether the types of a profile that has just been added differ from those of the others.
func (f *fleet) compareTypes(p *profile) {
	for _, other := range f.profiles {
		if p.Types != nil && other.Types != nil {
			f.commandTypesDiffer = f.commandTypesDiffer || p.CommandTypes != other.CommandTypes
			f.storedTypesDiffer = f.storedTypesDiffer || p.StoredTypes != other.StoredTypes
		}
	}
}

// typesKey identifies the builds against which loads are validated. It is 0 while they are not validated.
func (f *fleet) typesKey() uint64 {
	if f.storedTypesDiffer {
		return f.Profiles
	}
	return 0
}

// typeLoss returns how badly the declared types of profile p fit the requirements.
func (f *fleet) typeLoss(p *profile, n requirements) (total loss) {
	if f.commandTypesDiffer {
		total = typeLosses[p.commandFit(n.call)]
	}
	if len(n.found.mismatches) > 0 {
		total += typeLosses[n.found.mismatches.of(p.ID)]
		// An ignored field must not cost the caller its state version.
		if n.call.prefersOtherVersion(p) {
			total += typeLosses[declared.Drops]
		}
	}
	return total
}

// commandFit validates a call's command.
func (p *profile) commandFit(call *Call) declared.Fit {
	if p.Types == nil || call.Payload.Type == handling.ActionFailureType {
		return declared.Fits
	}
	return payloadFit(p.Types.Commands[call.Command], isJSON(call.Payload.ContentType), call.Payload.Data)
}

func payloadFit(t *declared.Type, isJSON bool, data []byte) declared.Fit {
	switch {
	case !isJSON:
		return t.CheckProtobuf(data)
	case len(data) == 0:
		return t.Check([]byte("{}"))
	}
	return t.Check(data)
}

// relativeFit validates stored data against the type that typeIn returns for profile p. The data counts as fitting
// unless it fits another build better, since moving the entity would not help.
func (f *fleet) relativeFit(p *profile, typeIn func(*declared.Kind) *declared.Type, isJSON bool, data []byte) declared.Fit {
	fit := payloadFit(typeIn(p.Types), isJSON, data)
	if fit == declared.Fits {
		return fit
	}
	for _, other := range f.profiles {
		if other.Types == nil || other.ID == p.ID {
			continue
		}
		if t := typeIn(other.Types); t != nil && payloadFit(t, isJSON, data) < fit {
			return fit
		}
	}
	return declared.Fits
}

// storedFit validates a snapshot, which may be nil, and migrated events for profile p. A field that p would drop from
// the snapshot counts as a rejection, because its next snapshot would lose that field for all builds.
func (f *fleet) storedFit(p *profile, snapshot *event.State, events [][]byte) (fit declared.Fit) {
	if !f.storedTypesDiffer || p.Types == nil {
		return declared.Fits
	}
	stateType := func(k *declared.Kind) *declared.Type {
		if k.StateVersion != snapshot.Version {
			return nil
		}
		return k.State
	}
	if snapshot != nil && f.relativeFit(p, stateType, isJSON(snapshot.ContentType), snapshot.Data) != declared.Fits {
		return declared.Rejects
	}
	for _, recorded := range events {
		var view eventwire.View
		if eventwire.ViewRecorded(recorded, &view) != nil {
			continue // the handler reports the malformed event
		}
		version, contentType, data := eventwire.ViewPayload(view.Event)
		eventType := func(k *declared.Kind) *declared.Type { return k.Events[string(view.Type)][version] }
		fit = max(fit, f.relativeFit(p, eventType, isJSON(string(contentType)), data))
		if fit == declared.Rejects {
			break
		}
	}
	return fit
}

// dropIfTypesChanged ends a session whose data was not validated against the builds that are attached now. It may lack
// a field that a returning build wrote.
func (x *executor) dropIfTypesChanged(e *entity) {
	key := e.kind.fleet.typesKey()
	if e.typesKey == key {
		return
	}
	e.typesKey, e.mismatches = key, nil
	if key != 0 {
		x.entities.dropSession(e)
		x.entities.cacheState(e, nil)
	}
}

// validateLoad records how well the result of a load fits its handler. It reports whether that handler is still the
// choice for the entity's next command.
func (e *entity) validateLoad(l *LoadRequest) (keepsHandler bool) {
	f, p := e.kind.fleet, l.binding.profile
	if e.typesKey != f.typesKey() {
		e.typesKey = 0 // the builds have changed during the load
	}
	if l.Spec.After == 0 {
		e.mismatches = e.mismatches.without(p.ID)
	}
	fit := f.storedFit(p, l.Result.Snapshot, l.Result.Events)
	if fit == declared.Fits {
		return true
	}
	e.mismatches = e.mismatches.with(mismatch{p.ID, fit})
	for cmd := e.queue.first; cmd != nil; cmd = cmd.next {
		cmd.placement = placement{}
	}
	if e.queue.first == nil {
		return true
	}
	chosen, _ := e.queue.first.choose(l.binding)
	return chosen == l.binding
}

// validateLoad is like that of an entity, for a fold. A check also validates the snapshot that it must reproduce.
func (f *fold) validateLoad(l *LoadRequest) (keepsHandler bool) {
	if l.Err != nil || f.finished || f.audited != nil {
		return true
	}
	fleet, p := f.kind.fleet, l.binding.profile
	fit := max(fleet.storedFit(p, l.Result.Snapshot, l.Result.Events), fleet.storedFit(p, f.want, nil))
	if fit == declared.Fits {
		return true
	}
	f.unreadable.mismatches = f.unreadable.mismatches.with(mismatch{p.ID, fit})
	chosen, _ := f.choose()
	return chosen.binding == l.binding
}

// needsNewProfile reports whether a transaction's coordinator has named a profile for an entity's commands without
// knowing that the entity's data does not fit it.
func (cmd *command) needsNewProfile() bool {
	part := cmd.call.Part
	if part == nil || part.Continues || cmd.entity.kind.fleet.confinesTypes {
		return false
	}
	return cmd.unreadable.mismatches.of(part.Profile) > cmd.call.Unreadable.mismatches.of(part.Profile)
}

// hasLossySession reports whether another build would compute the entity's states, in the same version, from data that
// its handler does not accept.
func (e *entity) hasLossySession(b *binding) bool {
	return e.mismatches.of(b.profile.ID) != declared.Fits && e.kind.fleet.sharesStateVersion(b.profile)
}

// sharesStateVersion reports whether a build with other stored types writes the same state version as profile p.
func (f *fleet) sharesStateVersion(p *profile) bool {
	for _, other := range f.profiles {
		if other.Version == p.Version && other.StoredTypes != p.StoredTypes {
			return true
		}
	}
	return false
}
