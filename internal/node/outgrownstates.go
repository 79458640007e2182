package node

import (
	"fmt"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/health"
)

// outgrownStateWindow is how long a skipped snapshot is reported. The entity may since have moved to another node.
const outgrownStateWindow = 24 * time.Hour

// outgrownStates reports, for each kind, the latest entity whose state was too large for a snapshot. One entity's
// snapshots are usually too far apart to count as sustained failures.
type outgrownStates struct {
	limit int

	mu     sync.Mutex
	byKind map[string]outgrownState
}

type outgrownState struct {
	key   string
	bytes int
	at    time.Time
}

// record implements entity.Listener.Outgrown.
func (o *outgrownStates) record(kind, key string, bytes int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if bytes == 0 {
		delete(o.byKind, kind)
	} else {
		o.byKind[kind] = outgrownState{key, bytes, time.Now()}
	}
}

func (o *outgrownStates) problems() (problems []health.Problem) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for kind, s := range o.byKind {
		if time.Since(s.at) >= outgrownStateWindow {
			delete(o.byKind, kind)
			continue
		}
		subject := sensitive.Subject{Topics: []string{kind}, Read: s.at}
		name := sensitive.Mark(subject, "an entity", fmt.Sprintf("entity %.200q", s.key))
		cause := fmt.Sprintf("%s has outgrown its snapshots: its state has %d bytes, and limits.state_bytes is %d",
			name, s.bytes, o.limit)
		problems = append(problems, health.Problem{Code: health.SnapshotsFailing, Subject: kind, Cause: cause, Since: s.at})
	}
	return problems
}
