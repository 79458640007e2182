package importer

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/compat/committed"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

// Report describes what all runs so far have copied. It is also the command's JSON output.
type Report struct {
	Stage Stage `json:"stage"`
	// Index is the index of Committed's log up to which the copy is complete.
	Index uint64 `json:"index"`
	committed.ImportProgress
	Types     []TypeReport `json:"types"`
	NotCopied []string     `json:"not_copied"`
	Notes     []string     `json:"notes,omitempty"`
}

// TypeReport describes the copy of one type.
type TypeReport struct {
	ID       string `json:"id"`
	Versions int    `json:"versions"`
	Entities int    `json:"entities"`
	// Omitted is the number of captured changes that a new snapshot replaces.
	Omitted int `json:"omitted,omitempty"`
}

func (r *Report) omit(format string, args ...any) {
	r.NotCopied = append(r.NotCopied, fmt.Sprintf(format, args...))
}

func (r *Report) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// describeCopy completes the report, and names what has not been copied.
func (m *migration) describeCopy(versions []typeVersion) {
	r := &m.state.Report
	r.ImportProgress = m.loader.added
	r.omit("the original times, which Committed does not store: entities have the time of the import")
	r.omit("indexes: Idempotency-Key starts again, so clear the values that webhook receivers have stored")
	r.omit("the order of different keys within one proposal, and entities that a scrub has removed")
	r.omit("dead letters, migration errors, and earlier versions of documents other than types")
	for _, v := range versions {
		if v.file == "" {
			r.omit("the schema and migration of version %d of %s: it validates and migrates nothing", v.number, v)
		}
	}
	for _, l := range m.merger.logs {
		r.Types = append(r.Types, l.report)
		if l.recaptured {
			r.omit("the captured changes of type/%s (%d): its ingestable takes a new snapshot", l.typeID, l.report.Omitted)
			r.note("type/%s: release 0.5 began this import, so projections receive the rows again in key order; "+
				"to keep their history, import into an empty server of this release", l.typeID)
		}
	}
	if len(m.loader.split) > 0 {
		r.omit("the atomicity of the commits with more than %d entities, at the indexes %v", maxCommitEntities, m.loader.split)
	}
	for _, name := range m.ExcludedDocuments {
		r.omit("%s, which is excluded", name)
	}
	for _, index := range m.ExcludedIndexes {
		r.omit("the commit at index %d, which is excluded", index)
	}
}

// stopInstructions describes what an operator must do before the ingestables can start in Gesta.
func (m *migration) stopInstructions(ingestables catalog) string {
	text := "stop Committed"
	for _, c := range ingestables {
		if known := m.state.Captures[c.ID]; known != nil && known.Deleted {
			continue // Committed drops the slot of a deleted ingestable
		}
		if d, err := c.parse(); err == nil && d.Ingestable.Dialect == document.Postgres {
			text += fmt.Sprintf(", then drop the replication slot %q of %s", d.Ingestable.Slot, c)
		}
	}
	return text
}
