package node

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/schema/evolution"
)

// editsFile is the name in the cache of the editedTypes, by kind and event type.
const editsFile = "edits"

// editedType identifies the type that an event had when it was last stored, for as long as no other is stored.
type editedType struct {
	Digest string `json:"digest"`
	// Recorded is the time of the newest such event.
	Recorded int64 `json:"recorded"`
}

// warnOfMisreadEvents implements apply.BuildOptions.OnMisread.
func (n *Node) warnOfMisreadEvents(ctx context.Context, m evolution.Misread) {
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(m.Kind), Types: [][]byte{[]byte(m.Event)}}
	newest, err := logscan.Newest(ctx, logscan.IfExists(n.engine.router.Read), spec)
	if err == nil && (newest == nil || n.undoesEdit(m, newest.Recorded)) {
		return
	}
	message := fmt.Sprintf("%s: stored events may now decode differently or fail, because %s; undo the edit, or ", m.Kind, m.Change)
	if n.terminal == nil {
		n.log.Warn(message + "start over with an empty data directory, as gesta dev --reset -- COMMAND does")
		return
	}
	message += "delete the data with gesta dev --reset -- COMMAND"
	n.log.Warn(message)
	n.terminal("warning: " + message)
}

// undoesEdit reports whether a build restores the type with which the newest event was stored. For example, renaming
// price back to amount removes a field, but no event has that field unless one was stored in between.
func (n *Node) undoesEdit(m evolution.Misread, recorded int64) bool {
	edits := map[string]editedType{}
	n.cache.Load(editsFile, &edits)
	name := m.Kind + "/" + m.Event
	if edit := edits[name]; edit.Recorded == recorded {
		return edit.Digest == m.NewDigest
	}
	edits[name] = editedType{m.OldDigest, recorded}
	n.cache.Store(editsFile, edits)
	return false
}
