package importcmd

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/stabletext"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// The generated ID of a table's row depends only on the text of the cells. Its event also depends on the names and
// types of the columns, so one row can have several versions. The first version that is imported has the row's ID, and
// any other has an ID that is also derived from its content.

// checksRowVersions reports whether rows must be compared with the stored events that have their IDs.
func (im *importer) checksRowVersions() bool {
	return im.hadEvents && im.rows != nil && im.rows.id < 0
}

// rowEntry returns the tally entry for an event's ID.
func rowEntry(key string, e *client.Event) string { return fmt.Sprintf("row %q %s", key, e.ID) }

// rowVersionEntry returns the tally entry for an event's ID and exact content.
func rowVersionEntry(key string, e *client.Event) string {
	return fmt.Sprintf("version %s %s %s %s", stabletext.Quote(key), e.ID, stabletext.Quote(e.Type), e.Data)
}

// resolveChangedRow applies --on-duplicate to a row whose ID was found, if the stored event has different content. It
// reports whether to skip the row, gives the row a new ID, or returns the error that stops the import.
func (im *importer) resolveChangedRow(l *parsedLine) (skip bool, err error) {
	if differs, err := im.differsFromStored(l); !differs || err != nil {
		return false, err
	}
	version := l.event
	sum := sha256.Sum256([]byte(rowVersionEntry(l.key, &l.event)))
	version.ID = fmt.Sprintf("%s-%d", l.event.ID, binary.BigEndian.Uint64(sum[:]))
	stored, err := im.counts.add(rowEntry(l.key, &version), 0)
	switch {
	case err != nil:
		return false, err
	case stored > 0 || im.onDuplicate == "skip":
		im.count(func(t *Totals) {
			if t.Known++; stored == 0 {
				t.changed++
			}
		})
		return true, nil
	case im.onDuplicate == "import":
		l.event = version
		return false, nil
	}
	const text = "line %d of %s: an earlier import wrote this row to %s/%s with different column names, column types or event type"
	return false, command.WithHint(errs.New(errs.Conflict, text, l.number, im.source.name, im.topic, l.key),
		"the cause is a changed header or flag, or a new row that changes the inferred type of a column",
		"pass --on-duplicate skip to keep the stored events and import only the rows that are missing",
		"pass --on-duplicate import to add the new versions as further events, or import the file into a new topic")
}

// differsFromStored reports whether the stored event with a row's ID is known to have different content. If the two
// cannot be compared here, the server compares them.
func (im *importer) differsFromStored(l *parsedLine) (bool, error) {
	if counted, err := im.counts.add(rowEntry(l.key, &l.event), 0); counted == 0 || err != nil {
		return false, err
	}
	same, err := im.counts.add(rowVersionEntry(l.key, &l.event), 0)
	if same > 0 || err != nil {
		return false, err
	}
	encoded, err := im.asProtobuf(l.event)
	if encoded == nil {
		return !im.protobuf.needed.Load(), err
	}
	same, err = im.counts.add(rowVersionEntry(l.key, encoded), 0)
	return same == 0, err
}
