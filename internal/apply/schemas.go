package apply

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// schemaChecker is the checker of event schemas.
type schemaChecker struct {
	baseChecker
	log                LogReader
	waitSchemaEnforced func(ctx context.Context, change uint64) (from string, left []uint32)
}

func (*schemaChecker) affectsWorkers(c *change) bool { return !c.isUnchanged() }

func (*schemaChecker) planDeletion(ctx context.Context, r *resource.Resource, p *deletionPlan) {
	spec, err := r.Schema()
	if err != nil {
		return // written by a newer version
	}
	if compiled, _ := registry.Compile(r.Name, spec); compiled.Transforms() {
		readers := p.readers.ofSchema(ctx, spec, false)
		p.warnReaders("these readers get events as stored, without the schema's conversions", readers)
	}
}

// maxAttachmentBytes limits the total size of the schema files in one apply.
const maxAttachmentBytes = 16 << 20

// checkSize rejects resources that exceed the limits of one apply, before they are compiled.
func checkSize(all []*resource.Declaration) error {
	var a resource.ChangeSet
	for _, d := range all {
		a.Items = append(a.Items, resource.Item{Spec: d.Spec})
	}
	return a.CheckSize()
}

// inlineAttachments embeds the attached files in the schemas that refer to them, and reports all that are unusable.
func inlineAttachments(ctx context.Context, all []*resource.Declaration, sent []*gestav1.ResourceFile) ([]*resource.Declaration,
	error) {
	files, size := map[string][]byte{}, 0
	for _, f := range sent {
		if size += len(f.GetName()) + len(f.GetText()); size > maxAttachmentBytes {
			return nil, errs.New(errs.TooLarge, "the files referenced by the schemas exceed %d bytes, which is a "+
				"fixed limit; apply fewer schemas at a time", maxAttachmentBytes).With("limit", "apply_text_bytes")
		}
		files[path.Clean(strings.ReplaceAll(f.GetName(), `\`, "/"))] = f.GetText()
	}
	var problems resource.Problems
	whole := make([]*resource.Declaration, len(all))
	for i, d := range all {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		var wrong resource.Problems
		whole[i], wrong = registry.Complete(ctx, d, files)
		problems = append(problems, wrong...)
	}
	return whole, problems.Err()
}

// keepStoredDescriptors replaces each schema with the stored one if they differ only in unused Protobuf definitions,
// which older releases store. Applying an unchanged file then creates no version.
func keepStoredDescriptors(store StoreReader, all []*resource.Declaration) {
	for i, d := range all {
		if d.Kind != resource.KindSchema {
			continue
		}
		if r, exists := store.Resource(d.Kind, d.Name); exists && !bytes.Equal(r.Version().Spec, d.Spec) {
			all[i] = registry.KeepStored(d, &r)
		}
	}
}

// awaitEnforcement waits until the shards enforce the changed schemas, and adds notes with the position from which they
// do.
func (sc *schemaChecker) awaitEnforcement(ctx context.Context, p *plan) {
	var refusing []*change
	for _, c := range p.changes {
		if !c.isUnchanged() && enforcesSchema(c.Body) {
			refusing = append(refusing, c)
		}
	}
	if len(refusing) == 0 || sc.waitSchemaEnforced == nil {
		return
	}
	from, left := sc.waitSchemaEnforced(ctx, p.version)
	for _, c := range refusing {
		if from != "" {
			c.note("events that violate the schema are rejected starting at position " + from)
		}
		if len(left) > 0 {
			c.note(fmt.Sprintf("these unavailable shards will enforce the schema once they have a leader: %v", left))
		}
	}
}

// enforcesSchema reports whether a resource can cause events to be rejected.
func enforcesSchema(body any) bool {
	switch b := body.(type) {
	case *resource.EventSchema:
		return b.Mode == resource.Enforce
	case *resource.Topic:
		return b.Schemas == resource.Required
	}
	return false
}

// validateStoredEvents validates existing events against the changed schemas and adds the results as notes.
func (sc *schemaChecker) validateStoredEvents(ctx context.Context, p *plan) error {
	for c, spec := range modified[*resource.EventSchema](p) {
		compiled, _ := registry.Compile(c.Name, spec) // already validated
		found, err := registry.ValidateSample(ctx, sc.log, compiled)
		if err != nil {
			return err
		}
		c.note(slices.Concat(compiled.Ignored(), found.Notes(compiled), compiled.SlowPathNotes())...)
	}
	return nil
}

// versionsOf returns the schema versions as they were written, before file references are resolved.
func versionsOf(all []*resource.Declaration) map[string]map[string]resource.SchemaVersion {
	written := map[string]map[string]resource.SchemaVersion{}
	for _, d := range all {
		if spec, is := d.Body.(*resource.EventSchema); is {
			written[d.Name] = spec.Versions
		}
	}
	return written
}

// checkSchemaEdits rejects edits that would make valid events invalid or leave them without a schema.
func (sc *schemaChecker) checkSchemaEdits(ctx context.Context, p *plan) error {
	for c, spec := range declared[*resource.EventSchema](p) {
		if c.Action != resource.Changed {
			continue
		}
		before, err := c.Old.Schema()
		if err != nil {
			continue // written by a newer version
		}
		err = sc.checkTypeNames(ctx, c.Name, before, spec, p)
		if err == nil && sameEvents(before, spec) {
			edit := registry.Edit{SourceVersions: p.written[c.Name],
				Readers: func(field string) []string { return fieldUsers(p.readers.ofSchema(ctx, spec, true), field) }}
			edit.Old, _ = registry.Compile(c.Name, before)
			edit.New, _ = registry.Compile(c.Name, spec)
			err = edit.CheckCompatibility(ctx, sc.log)
		}
		if errs.CodeOf(err) == errs.Invalid && p.isForcedByCaller() {
			first, _, _ := strings.Cut(errs.As(err).Message, "\n")
			c.note("forced: " + first)
		} else if err != nil {
			return err
		}
	}
	return nil
}
