package entity

import (
	"bytes"
	"maps"
	"math"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Values of the error detail "reason" for a call that no attached build fits. The call was not executed.
const (
	// ReasonNoFittingBuild means that every build would drop a field of a strict command, or that none writes the
	// version of a strict state query.
	ReasonNoFittingBuild = "no_fitting_build"
	// ReasonUnreadable means that no otherwise suitable build can read the entity's events.
	ReasonUnreadable = "unreadable"
)

// requirements is what a build needs in order to serve a call: the call's command with its fields, its state version,
// and the ability to read the entity's events.
type requirements struct {
	call  *Call
	found Unreadable
	// staysLocal is set if declared types may only choose among this node's handlers.
	staysLocal bool
}

// requirements returns the call's requirements, as far as they are known before its entity is loaded.
func (c *Call) requirements() requirements { return requirements{call: c, found: c.Unreadable} }

// isExactRead reports whether the call is a state query that accepts only its StateVersion.
func (c *Call) isExactRead() bool { return c.Command == "" && c.Strict && c.StateVersion != nil }

// prefersOtherVersion reports whether the call asks for a state version that a build does not write.
func (c *Call) prefersOtherVersion(p *profile) bool {
	return c.StateVersion != nil && *c.StateVersion != p.Version
}

// hasFields reports whether the payload may contain a field.
func (c *Call) hasFields() bool {
	if !isJSON(c.Payload.ContentType) {
		return len(c.Payload.Data) > 0
	}
	content := bytes.Trim(c.Payload.Data, "{} \t\r\n")
	return len(content) > 0 && string(content) != "null"
}

// loss measures how badly a build fits: 0 if it fits, lossPerByte for each payload byte that it would drop, or one of
// the other constants below. Its typeLoss is added to that. The build with the lowest loss serves a call.
type loss int64

const (
	lossPerByte loss = 1 << 10       // exceeds any typeLoss
	lossUnknown loss = 1 << 50       // the build does not declare the command's fields
	lossUnfit   loss = math.MaxInt64 // the build must not serve the call
)

// equals reports whether two losses are equal, optionally apart from their typeLoss.
func (l loss) equals(other loss, ignoreTypes bool) bool {
	return l == other || (ignoreTypes && l/lossPerByte == other/lossPerByte)
}

// loss returns how badly profile p fits the requirements.
func (f *fleet) loss(p *profile, n requirements) loss {
	lost := f.untypedLoss(p, n)
	if lost == lossUnfit {
		return lost
	}
	return lost + f.typeLoss(p, n)
}

// untypedLoss is like loss, but ignores declared types.
func (f *fleet) untypedLoss(p *profile, n requirements) loss {
	call := n.call
	switch {
	case call.Part != nil && call.Part.Profile != 0 && call.Part.Profile != p.ID,
		call.isExactRead() && call.prefersOtherVersion(p),
		p.unreadable(n.found.versions, f.migrations) != nil:
		return lossUnfit
	case call.Command == "":
		return 0
	}
	switch dropped, declared := p.dropped(call); {
	case declared && dropped.Bytes == 0:
		return 0
	case !p.supports(call.Command), f.isStrict(call) && call.hasFields():
		return lossUnfit
	case declared:
		return lossPerByte * loss(dropped.Bytes)
	}
	return lossUnknown
}

// isStrict reports whether a command must fail rather than lose a field. A build's option applies only to the commands
// whose fields it declares, since it could not serve the others itself.
func (f *fleet) isStrict(call *Call) bool {
	return call.Strict || slices.ContainsFunc(f.profiles, func(p *profile) bool {
		return p.Strict && p.Commands[call.Command] != nil
	})
}

// errUnfit returns the error for requirements that no build of the fleet meets.
func (f *fleet) errUnfit(n requirements) error {
	call := n.call
	fitsOtherEntities := func(p *profile) bool { return f.loss(p, requirements{call: call}) != lossUnfit }
	switch {
	case len(n.found.versions) > 0 && slices.ContainsFunc(f.profiles, fitsOtherEntities):
		return errUnreadable(call, n.found.versions)
	case call.isExactRead():
		return errNoFittingBuild(call, "writes state version %d; start a build that does", *call.StateVersion)
	case !f.supports(call.Command) && !call.Strict:
		return f.errNoCommand(call)
	case !f.supports(call.Command):
		return errNoFittingBuild(call, "supports command %.80q; nothing was executed; start a build that does", call.Command)
	}
	field := ""
	least := math.MaxInt
	for _, p := range f.profiles {
		if dropped, _ := p.dropped(call); dropped.Bytes > 0 && dropped.Bytes < least {
			field = dropped.Paths[0]
			least = dropped.Bytes
		}
	}
	if least == math.MaxInt {
		return errNoFittingBuild(call, "declares the fields of command %.80q, which a strict command requires; "+
			"nothing was executed; upgrade the handler's SDK, or send the command without strict", call.Command).
			With("fields", "undeclared")
	}
	return errNoFittingBuild(call, "declares all fields of this %s command, so %.200q would be dropped; "+
		"nothing was executed; start a build that declares the field, or remove it from the command", call.Command, field)
}

// errNoFittingBuild returns an error with ReasonNoFittingBuild. format states what no build does.
func errNoFittingBuild(call *Call, format string, args ...any) *errs.Error {
	args = append([]any{call.Kind}, args...)
	return errs.New(errs.Unavailable, "no attached build of entity kind %s "+format, args...).
		With("reason", ReasonNoFittingBuild).With("kind", call.Kind)
}

// errNoCommand returns the error for a command that no build supports. It lists the supported commands.
func (f *fleet) errNoCommand(call *Call) error {
	var names []string
	for _, p := range f.profiles {
		names = slices.AppendSeq(names, maps.Keys(p.Commands))
	}
	slices.Sort(names)
	return errs.New(errs.Invalid, "entity kind %s does not support command %.80q; supported commands: %s",
		call.Kind, call.Command, joinTruncated(slices.Compact(names))).With("field", "command")
}

// errUnreadable returns the error for a call whose entity has events that no suitable build reads.
func errUnreadable(call *Call, events []eventVersion) error {
	unreadable := formatVersions(events)
	return errs.New(errs.Unavailable, "no attached handler can read all events of entity %s/%s: %s; "+
		"the command was not executed; start a build that reads them or, if they were written by mistake, "+
		"add them to the handler's ignored events", call.Kind, call.Key, unreadable).
		With("reason", ReasonUnreadable).With("kind", call.Kind).With("unreadable", unreadable)
}

// errMoved returns the error for a call that must be routed again, with the requirements that this node has found.
func errMoved(n requirements) error {
	err := errs.New(errs.Unavailable, "the build that fits this request for %s/%s is attached to another node; "+
		"nothing was executed; retry", n.call.Kind, n.call.Key).With("reason", ReasonMoved)
	if n.found.IsZero() {
		return err
	}
	return err.With(eventsDetail, n.found.Encode())
}
