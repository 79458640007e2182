package entity

import (
	"bytes"
	"encoding/json"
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
	call   *Call
	events Unreadable
}

// requirements returns the call's requirements, as far as they are known before its entity is loaded.
func (c *Call) requirements() requirements { return requirements{c, c.Unreadable} }

// isExactRead reports whether the call is a state query that accepts only its StateVersion.
func (c *Call) isExactRead() bool { return c.Command == "" && c.Strict && c.StateVersion != nil }

// prefersOtherVersion reports whether the call asks for a state in a version that a build does not write.
func (c *Call) prefersOtherVersion(p *profile) bool {
	return c.StateVersion != nil && *c.StateVersion != p.Version && (c.Command == "" || c.ReturnState)
}

// hasFields reports whether the payload may contain a field.
func (c *Call) hasFields() bool {
	if !isJSON(c.Payload.ContentType) {
		return len(c.Payload.Data) > 0
	}
	content := bytes.Trim(c.Payload.Data, "{} \t\r\n")
	return len(content) > 0 && string(content) != "null"
}

// loss measures how badly a build fits: 0 if it fits, the number of payload bytes that it would drop, or one of the
// constants below. The build with the lowest loss serves a call.
type loss int64

const (
	lossUnknown loss = 1 << 40       // the build does not declare the command's fields
	lossUnfit   loss = math.MaxInt64 // the build must not serve the call
)

// loss returns how badly profile p fits the requirements.
func (f *fleet) loss(p *profile, n requirements) loss {
	call := n.call
	switch {
	case call.Part != nil && call.Part.Profile != 0 && call.Part.Profile != p.ID,
		call.isExactRead() && call.prefersOtherVersion(p),
		p.unreadable(n.events, f.migrations) != nil:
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
		return loss(dropped.Bytes)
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
	case len(n.events) > 0 && slices.ContainsFunc(f.profiles, fitsOtherEntities):
		return errUnreadable(call, n.events)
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
			"nothing was executed; upgrade the handler's SDK and its node, or send the command without strict", call.Command)
	}
	return errNoFittingBuild(call, "declares all fields of this %s command, so %.200q would be dropped; "+
		"nothing was executed; start a build that declares the field, or remove it from the command", call.Command, field)
}

// errNoFittingBuild returns an error with ReasonNoFittingBuild. format states what no build does.
func errNoFittingBuild(call *Call, format string, args ...any) error {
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
func errUnreadable(call *Call, events Unreadable) error {
	unreadable := formatVersions(events)
	return errs.New(errs.Unavailable, "no attached handler can read all events of entity %s/%s: %s; "+
		"the command was not executed; start a build that reads them or, if they were written by mistake, "+
		"add them to the handler's ignored events", call.Kind, call.Key, unreadable).
		With("reason", ReasonUnreadable).With("kind", call.Kind).With("unreadable", unreadable)
}

// Unreadable lists the event versions of an entity that some build was found unable to read.
type Unreadable []eventVersion

// eventsDetail is the detail of an error with ReasonMoved that holds an encoded Unreadable.
const eventsDetail = "event_versions"

// errMoved returns the error for a call that must be routed again, with the requirements that this node has found.
func errMoved(n requirements) error {
	err := errs.New(errs.Unavailable, "the build that fits this request for %s/%s is attached to another node; "+
		"nothing was executed; retry", n.call.Kind, n.call.Key).With("reason", ReasonMoved)
	if len(n.events) == 0 {
		return err
	}
	return err.With(eventsDetail, n.events.Encode())
}

// Encode returns a JSON object with the versions of each type, or "" if there are none.
func (u *Unreadable) Encode() string {
	if len(*u) == 0 {
		return ""
	}
	byType := map[string][]uint32{}
	for _, v := range *u {
		byType[v.typ] = append(byType[v.typ], v.version)
	}
	encoded, _ := json.Marshal(byType) // strings and numbers cannot fail
	return string(encoded)
}

// Decode adds the versions in a result of Encode.
func (u *Unreadable) Decode(encoded string) error {
	if encoded == "" {
		return nil
	}
	var byType map[string][]uint32
	if err := json.Unmarshal([]byte(encoded), &byType); err != nil {
		return err
	}
	for typ, versions := range byType {
		for _, version := range versions {
			u.add(eventVersion{typ, version})
		}
	}
	return nil
}

// Learn adds the event versions in the details of an error with ReasonMoved. It reports whether any was new, in which
// case the call can be routed again without a delay.
func (u *Unreadable) Learn(details map[string]string) bool {
	known := len(*u)
	err := u.Decode(details[eventsDetail])
	return err == nil && len(*u) > known
}

// add adds the versions that are not listed yet. It does not modify memory that a copy of u may share.
func (u *Unreadable) add(versions ...eventVersion) {
	for _, v := range versions {
		if !slices.Contains(*u, v) {
			*u = append(slices.Clip(*u), v)
		}
	}
}
