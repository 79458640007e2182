package committed

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/compat/committed/overlap"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// The limits of a commit of differences. A larger row gets its own commit.
const maxDifferences, maxDifferenceBytes = 500, limits.MiB

// compareTables takes a snapshot into the staging topics, and writes how it differs from the types. It reports whether
// the source may have been paused during a further snapshot.
func (s *session) compareTables(ctx context.Context, c *catalog, h *handover, w *stagedWriter) (bool, error) {
	h.Version.OwnSlot = false
	if err := s.storeHandover(ctx, h, h.Phase); err != nil { // the fixed position is about to be lost
		return false, err
	}
	if err := s.startStaging(ctx, c, h); err != nil {
		return false, err
	}
	if _, err := s.sources().ResyncSource(ctx, &gestav1.ResyncSourceRequest{Name: nameOf(h.id)}); err != nil {
		return false, err
	}
	var starts [2]position.Position // of the snapshot, and of the changes after it
	for i := range starts {
		var err error
		_, starts[i], err = s.lastEvent(ctx, event.ReadSpec{Scope: event.ScopeAll, Shard: shardNumber})
		if err == nil {
			err = s.stageChanges(ctx, h)
		}
		if err != nil {
			return false, err
		}
	}
	for _, t := range h.types() {
		if err := s.writeDifferences(ctx, t, starts[0], w); err != nil {
			return false, err
		}
	}
	return s.hasStagedSnapshot(ctx, h, starts[1])
}

// writeDifferences compares one type with the rows that were staged after a position. What it writes counts as captured,
// so a repetition writes only the rest.
func (s *session) writeDifferences(ctx context.Context, t stagedType, from position.Position, w *stagedWriter) error {
	c := &comparison{
		stagedType: t, writer: w, rows: map[overlap.Digest]uint64{}, entities: map[overlap.Digest]comparedEntity{},
		known: map[[2]overlap.Digest]bool{}, shapes: map[string]*[]string{},
	}
	stored := entitiesAfter(t.topic, position.Position{})
	for _, pass := range []struct {
		read  event.ReadSpec
		visit func(context.Context, *eventwire.Recorded) error
	}{
		{readAfter(t.staging, from), c.addStaged},
		{stored, c.addStored},
		{stored, c.deleteIfMissing},
		{entitiesAfter(t.staging, from), c.writeIfChanged},
	} {
		var failure error
		err := s.scan(ctx, pass.read, func(e *eventwire.Recorded, _ position.Position) bool {
			failure = pass.visit(ctx, e)
			return failure == nil
		})
		if err != nil || failure != nil {
			return cmp.Or(err, failure)
		}
	}
	return w.flush(ctx)
}

// comparison holds digests of one type's rows and entities. Only the fields that both have are compared, because
// Committed does not capture a row again when its table gets a column.
type comparison struct {
	stagedType
	writer *stagedWriter
	// rows holds the offset of the last staged change of each row that exists.
	rows     map[overlap.Digest]uint64
	entities map[overlap.Digest]comparedEntity
	// known holds the key and the digest of each version of the entities that several rows share.
	known map[[2]overlap.Digest]bool
	// shapes interns the lists of fields.
	shapes map[string]*[]string
}

type comparedEntity struct {
	rows     uint32 // the number of existing rows with the entity's key
	captured bool   // a change was captured, so later proposals do not describe the row
	last     uint64 // the offset of the last change
	fields   *[]string
	digest   overlap.Digest
}

func rowOf(e *eventwire.Recorded) overlap.Digest { return overlap.Sum(e.Key + "\xff" + entityKey(e)) }

func (c *comparison) addStaged(_ context.Context, e *eventwire.Recorded) error {
	if e.Type == tabledef.ChangeRefused {
		return errs.New(errs.Invalid, "cannot compare type %.80s with its table, because a row cannot be captured: %.600s",
			c.id, e.Data)
	}
	row, key := rowOf(e), overlap.Sum(entityKey(e))
	entity := c.entities[key]
	if c.rows[row] != 0 {
		delete(c.rows, row)
		entity.rows--
	}
	if e.Type == resource.TypeUpsert {
		c.rows[row] = e.Offset
		entity.rows++
	}
	c.entities[key] = entity
	return nil
}

func (c *comparison) addStored(_ context.Context, e *eventwire.Recorded) error {
	key := overlap.Sum(entityKey(e))
	entity := c.entities[key]
	entity.last = e.Offset
	if isCaptured(e) || !entity.captured { // a row from before Committed 0.7.2 looks proposed
		row := overlap.ParseRow(e.Data)
		fields := row.Fields(c.fields)
		entity.captured = isCaptured(e)
		entity.fields = c.intern(fields)
		entity.digest = row.Digest(fields)
	}
	if entity.rows > 1 {
		c.known[[2]overlap.Digest{key, entity.digest}] = true
	}
	c.entities[key] = entity
	return nil
}

// intern returns the shared copy of a list of fields, or nil if it is empty.
func (c *comparison) intern(fields []string) *[]string {
	name := strings.Join(fields, "\xff")
	if len(fields) > 0 && c.shapes[name] == nil {
		c.shapes[name] = new(slices.Clone(fields))
	}
	return c.shapes[name]
}

func (c *comparison) deleteIfMissing(ctx context.Context, e *eventwire.Recorded) error {
	entity := c.entities[overlap.Sum(entityKey(e))]
	if entity.rows > 0 || entity.last != e.Offset || e.Type != resource.TypeUpsert || !isCaptured(e) {
		return nil
	}
	return c.write(ctx, e.Key, reconciledDeletion(e))
}

func (c *comparison) writeIfChanged(ctx context.Context, e *eventwire.Recorded) error {
	if c.rows[rowOf(e)] != e.Offset || c.isStored(e) {
		return nil
	}
	return c.write(ctx, e.Key, e.Event)
}

// isStored reports whether the type has a staged row.
func (c *comparison) isStored(e *eventwire.Recorded) bool {
	key, row := overlap.Sum(entityKey(e)), overlap.ParseRow(e.Data)
	if entity := c.entities[key]; entity.rows == 1 {
		return entity.fields != nil && row.Digest(*entity.fields) == entity.digest
	}
	for _, fields := range c.shapes {
		if c.known[[2]overlap.Digest{key, row.Digest(*fields)}] {
			return true
		}
	}
	return false
}

func (c *comparison) write(ctx context.Context, key string, e event.Event) error {
	if c.writer.events == maxDifferences || c.writer.bytes+len(e.Data) > maxDifferenceBytes {
		if err := c.writer.flush(ctx); err != nil {
			return err
		}
	}
	c.writer.add(c.id, key, e)
	return nil
}
