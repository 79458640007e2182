package committed

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
)

const typeStaged = "staged.written"

// stagedWriter writes a handover's changes to its types. Each commit starts with a record of the progress that expects
// its predecessor, so it is stored exactly once.
type stagedWriter struct {
	session  *session
	span     *importSpan
	topic    string // of the progress
	revision uint64
	progress struct {
		// Offset is that of the last staged change that has been copied.
		Offset  uint64 `json:"offset"`
		Changes uint64 `json:"changes"`
	}
	commit        *proposal
	events, bytes int // in commit
}

func (s *session) newStagedWriter(ctx context.Context, h *handover) (*stagedWriter, error) {
	var ids []string
	for _, t := range h.types() {
		ids = append(ids, t.id)
	}
	last, _, err := s.lastEvent(ctx, readAfter(h.Staging, position.Position{}))
	w := &stagedWriter{session: s, span: s.newImportSpan(ids), topic: h.Staging, revision: last.Revision}
	w.commit = newProposal()
	if err == nil && last.Offset > 0 {
		err = json.Unmarshal(last.Data, &w.progress)
	}
	return w, err
}

// add adds a copy of an event to the next commit.
func (w *stagedWriter) add(typeID, key string, e event.Event) {
	e.ID = ""
	e.Data = bytes.Clone(e.Data)
	w.commit.addEvent(typeID, key, e)
	w.events++
	w.bytes += len(key) + eventwire.SizeEvent(&e)
}

// flush writes the next commit, unless it is empty.
func (w *stagedWriter) flush(ctx context.Context) error {
	if w.events == 0 {
		return nil
	}
	w.progress.Changes += uint64(w.events)
	data, _ := json.Marshal(w.progress) // cannot fail for numbers
	streams := append([]event.AppendSpec{{
		Topic: w.topic, Key: importStream, Expect: expectRevision(w.revision),
		Events: []event.Event{{Type: typeStaged, Data: data}},
	}}, w.commit.streams...)
	w.revision++
	w.commit, w.events, w.bytes = newProposal(), 0, 0
	return w.span.write(ctx, func() error { return w.session.append(ctx, streams...) })
}
