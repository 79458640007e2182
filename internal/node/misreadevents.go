package node

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// warnOfMisreadEvents implements apply.BuildOptions.OnMisread.
func (n *Node) warnOfMisreadEvents(ctx context.Context, kind, eventType, change string) {
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(kind), Types: [][]byte{[]byte(eventType)}}
	if stored, err := logscan.First(ctx, logscan.IfExists(n.engine.router.Read), spec); err == nil && stored == nil {
		return
	}
	message := fmt.Sprintf("%s: stored events may now decode differently or fail, because %s; undo the edit, or ", kind, change)
	if n.terminal == nil {
		n.log.Warn(message + "start over with an empty data directory, as gesta dev --reset -- COMMAND does")
		return
	}
	message += "delete the data with gesta dev --reset -- COMMAND"
	n.log.Warn(message)
	n.terminal("warning: " + message)
}
