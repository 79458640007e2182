package registry

import (
	"encoding/base64"
	"fmt"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

// Descriptors is the compiled descriptor set of a topic. It is safe for concurrent use, and nil describes nothing.
type Descriptors struct {
	id     string
	change uint64
	set    *schema.Set
	// fullNames maps the full and the unqualified name of each message to the full one, or to "" if it is ambiguous.
	fullNames map[string]string
	messages  sync.Map // full name → *schema.Message, built on first use
}

// CompileDescriptors compiles a resource of the kind descriptors.
func CompileDescriptors(r *resource.Resource) (*Descriptors, error) {
	body, err := resource.Parse(resource.KindDescriptors, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	encoded, err := base64.StdEncoding.DecodeString(body.(*resource.Descriptors).Descriptors)
	if err != nil {
		return nil, err
	}
	set, err := schema.Parse(encoded)
	if err != nil {
		return nil, err
	}
	d := &Descriptors{id: r.ID, change: r.Version().Change, set: set, fullNames: map[string]string{}}
	names := set.MessageNames()
	for _, name := range names {
		short := name[strings.LastIndexByte(name, '.')+1:]
		if _, taken := d.fullNames[short]; taken {
			name = ""
		}
		d.fullNames[short] = name
	}
	for _, name := range names {
		d.fullNames[name] = name
	}
	return d, nil
}

// addDescriptors adds a topic's descriptor set to a snapshot. It reuses the compiled form in was if that is current.
func (e *snapshot) addDescriptors(r *resource.Resource, was *snapshot) (err error) {
	d := was.described[r.Name]
	if d == nil || d.id != r.ID || d.change != r.Version().Change {
		d, err = CompileDescriptors(r)
	}
	if err != nil {
		return err
	}
	e.described[r.Name] = d
	e.messages = true
	return nil
}

// message returns the message with a full name or an unambiguous unqualified name, or nil.
func (d *Descriptors) message(name string) *schema.Message {
	if d == nil || d.fullNames[name] == "" {
		return nil
	}
	name = d.fullNames[name]
	if m, built := d.messages.Load(name); built {
		return m.(*schema.Message)
	}
	m, _ := d.set.Message(name)
	d.messages.Store(name, m)
	return m
}

// Lacks reports whether an event has Protobuf data, and its type identifies none of the set's messages.
func (d *Descriptors) Lacks(v *eventwire.View) bool {
	_, contentType, _ := eventwire.ViewPayload(v.Event)
	return isProtobuf(string(contentType)) && d.message(string(v.Type)) == nil
}

// CheckReplacement returns an error if next lacks one of d's messages, or would read its stored data differently.
func (d *Descriptors) CheckReplacement(next *Descriptors) error {
	for _, name := range d.set.MessageNames() {
		if !next.set.Has(name) {
			return fmt.Errorf("message %s is missing", name)
		}
		if changes := d.message(name).BreakingChanges(next.message(name)); len(changes) > 0 {
			return fmt.Errorf("in message %s, %s changes from %s to %s", name, changes[0].Field, changes[0].Old, changes[0].New)
		}
	}
	return nil
}

// completeDescriptors implements Complete for a descriptor set.
func (c *completion) completeDescriptors(spec *resource.Descriptors) (*resource.Declaration, resource.Problems) {
	field := "descriptors"
	var encoded []byte
	var ok bool
	if spec.Proto != "" {
		field = "proto"
		encoded, ok = c.compileProto(field, spec.Proto)
	} else {
		encoded, ok = c.readDescriptors(field, spec.Descriptors)
	}
	if !ok {
		return nil, c.problems
	}
	set, err := schema.Parse(encoded)
	if err == nil && len(set.MessageNames()) == 0 {
		err = errs.New(errs.Invalid, "defines no messages")
	}
	if err == nil {
		encoded, err = set.Pruned()
	}
	if err != nil {
		c.addProblem(field, "%s; create the set with `buf build -o FILE` or `protoc --include_imports -o FILE`", errs.As(err).Message)
		return nil, c.problems
	}
	whole, err := c.decl.WithBody(&resource.Descriptors{Descriptors: base64.StdEncoding.EncodeToString(encoded)})
	if err != nil {
		c.addProblem("", "%s; include only the files or types that this topic uses", err)
	}
	return whole, c.problems
}
