package mirror

import (
	"hash/crc32"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// maxPartialRows limits link.Partial.
const maxPartialRows = 256

func keyHash(key tabledef.Row) uint32 { return crc32.ChecksumIEEE(appendIdentity(nil, key)) }

// trackPartialRows updates link.Partial for a table's changes, and reports whether the record has changed.
func (t *tableBatch) trackPartialRows() (changed bool) {
	if !slices.ContainsFunc(t.Columns, (*link).isPartial) && !slices.ContainsFunc(t.changes, func(c *change) bool { return c.missing }) {
		return false
	}
	current := t.has(t.events[0].def) // older events lack the newer columns anyway
	for i := t.keys; i < len(t.fields); i++ {
		l := t.linkTo(t.fields[i].Name)
		if l == nil {
			continue
		}
		if t.clear && l.isPartial() {
			l.Partial, changed = nil, true
		}
		for _, c := range t.changes {
			unknown := c.exists && isUnchanged(c.values[i])
			if unknown && c.missing && current {
				if key := keyHash(c.values[:t.keys]); len(l.Partial) < maxPartialRows && !slices.Contains(l.Partial, key) {
					l.Partial, changed = append(l.Partial, key), true
				}
			} else if !unknown && l.isPartial() {
				if at := slices.Index(l.Partial, keyHash(c.values[:t.keys])); at >= 0 {
					l.Partial, changed = slices.Delete(l.Partial, at, at+1), true
				}
			}
		}
	}
	return changed
}

func (l *link) isPartial() bool { return len(l.Partial) > 0 && !l.Retained }

// checkPartialRows fails if some rows lack a value.
func (r *record) checkPartialRows() error {
	i := slices.IndexFunc(r.Columns, (*link).isPartial)
	if i < 0 || r.Definition.Dropped {
		return nil
	}
	return blockedFailure(r.Name.String(), r.Columns[i].Target, "some rows have NULL instead of a large value, because the source "+
		"updated them after they were erased or before they were copied; unless a snapshot is in progress, run `gesta sources resync %s`",
		r.Definition.Source)
}
