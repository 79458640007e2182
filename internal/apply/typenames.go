package apply

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// checkTypeNames rejects a schema edit that leaves existing events with one of its former type names without a schema.
func (sc *schemaChecker) checkTypeNames(
	ctx context.Context, name string, was, now *resource.EventSchema, p *plan,
) error {
	after := p.after.resources(resource.KindSchema)
	for _, typ := range append([]string{was.Type}, was.Aliases...) {
		described := func(r resource.Resource) bool {
			other, err := r.Schema()
			return err == nil && other.Topic == was.Topic && other.HasType(typ)
		}
		if slices.ContainsFunc(after, described) {
			continue
		}
		example, err := registry.FindEventOfType(ctx, sc.log, was.Topic, typ)
		if err != nil {
			return err
		}
		if example != "" {
			return withoutSchema(name, typ, example, was, now)
		}
	}
	return nil
}

// withoutSchema returns the error for an edit of the named schema that leaves events of type typ without a schema.
// example identifies one such event.
func withoutSchema(name, typ, example string, was, now *resource.EventSchema) error {
	hint := "to keep the schema of topic " + was.Topic + ", create a schema with another name for the new topic"
	if was.Topic == now.Topic {
		names, _ := json.Marshal(append(slices.Clone(now.Aliases), typ))
		hint = "if that is a former name of the type, add aliases: " + string(names)
	}
	return errs.New(errs.Invalid, "schema %s: events of type %s would no longer have a schema, for example %s\n  %s\n"+
		"pass --force to apply anyway; those events are then read as stored", name, typ, example, hint).
		With("schema", name).With("field", "type")
}

// checkDeletion rejects deleting a schema that transforms existing events on read.
func (sc *schemaChecker) checkDeletion(ctx context.Context, r *resource.Resource, force bool) error {
	if force {
		return nil
	}
	spec, err := r.Schema()
	if err != nil {
		return nil // written by a newer version
	}
	c, _ := registry.Compile(r.Name, spec)
	if !c.Transforms() {
		return nil
	}
	for _, typ := range append([]string{spec.Type}, spec.Aliases...) {
		example, err := registry.FindEventOfType(ctx, sc.log, spec.Topic, typ)
		if err != nil {
			return err
		}
		if example != "" {
			return errs.New(errs.Invalid, "schema %s transforms events on read, for example %s; without it, readers get them "+
				"as stored; pass --force to delete it anyway", r.Name, example).With("schema", r.Name)
		}
	}
	return nil
}
