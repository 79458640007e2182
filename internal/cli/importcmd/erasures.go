package importcmd

import (
	"errors"
	"io"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// isErasure reports whether an event is the tombstone of gesta erase or gesta streams delete.
func isErasure(e *client.Event) bool {
	return e.Type == tombstone && e.Metadata["removes_history"] == "true"
}

// skipsErased reports whether a line must be skipped because its stream ends in an erasure, or returns the error that
// stops the import at it.
func (im *importer) skipsErased(l *parsedLine) (bool, error) {
	if erased, err := im.counts.add("erased "+l.key, 0); erased == 0 || err != nil {
		return false, err
	}
	if im.onDuplicate == "skip" {
		im.count(func(t *Totals) {
			t.Known++
			t.erased++
		})
		return true, nil
	}
	const text = "line %d of %s: %s/%s was erased or deleted, and this line may restore its data"
	return false, command.WithHint(errs.New(errs.Conflict, text, l.number, im.source.name, im.topic, l.key),
		"remove the stream's lines from the file, or pass --on-duplicate skip to skip them",
		"if the line is a new event, pass --on-duplicate import")
}

// warnIfNotErased prints a warning if events are readable before the imported tombstone of an erasure, which has the
// given revision. The import does not erase them, because that cannot be undone and they may have another origin.
func (im *importer) warnIfNotErased(line sentLine, revision uint64) {
	r := im.server.Read(im.inFlightCtx, client.StreamScope(im.topic, line.key), client.ReadOptions{})
	defer r.Close()
	e, err := r.Next()
	for err == nil && e.Revision < revision && isErasure(&e.Event) {
		e, err = r.Next()
	}
	stream := im.topic + "/" + line.key
	switch {
	case err == nil && e.Revision < revision:
		im.count(func(t *Totals) { t.unerased++ })
		im.app.NoteAbove(im.progress, "warning: line %d records that %s was erased, but its earlier events are still readable here", line.number, stream)
	case err != nil && !errors.Is(err, io.EOF) && im.hadEvents:
		im.app.NoteAbove(im.progress, "warning: line %d records that %s was erased; cannot check whether it has earlier events here: %v", line.number, stream, err)
	}
}
