package entity

import (
	"log/slog"
	"slices"
	"time"
)

// Attachment is the core's record of an attached handler process.
type Attachment struct {
	hello         *Hello
	id            uint64
	name          string                 // unique among the primary attachments of its kinds on one node
	hash          uint64                 // for choosing a handler by key
	bindings      []*binding             // one for each kind in hello
	credit        int                    // number of further commands that may be sent
	tasks         map[uint64]*activeTask // tasks in flight, by ID
	lastResponse  int64                  // time of the last result, in Unix nanoseconds
	unresponsive  bool                   // silent past a timeout, so other processes are preferred
	lateEvictions map[uint64]Evict       // by task ID: sessions to evict when a timed-out task returns
	draining      bool
	detached      bool
	dirty         bool           // listed in output.dirty
	frame         Frame          // the next frame to send
	parts         []*LoadRequest // loads waiting for their latest part to be sent

	hung    bool                      // silent past a timeout, which has counted as a crash
	loads   map[*LoadRequest]struct{} // the multipart loads of which it has received a part
	trials  []*trial                  // includes all its running trials
	probeID uint64                    // the ID of the last probe task

	processID uint64 // the ID of the process's primary attachment in the cluster
	shared    bool   // the process is or was attached to other nodes too
	// invitations is keyed by the Report.Origin of the other nodes. It is nil if the attachment receives none.
	invitations map[string]invitationSchedule

	handler Handler // used only by the dispatcher
	cancel  func()  // ends the dispatcher's background work for the process; may be nil
}

// Name returns the name of the process, as used in logs.
func (a *Attachment) Name() string { return a.name }

// isSecondary reports whether the process opened the attachment because another node invited it.
func (a *Attachment) isSecondary() bool { return a.hello.Ticket != nil }

// logLevel returns the level for messages about the attachment's lifecycle, which the primary's node logs for a process.
func (a *Attachment) logLevel() slog.Level {
	if a.isSecondary() {
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

// take returns the frame that has accumulated for the handler, and starts a new one.
func (a *Attachment) take() Frame {
	f := a.frame
	a.frame = Frame{}
	return f
}

// sortedTasks returns a handler's active tasks in the order in which they were sent.
func (a *Attachment) sortedTasks() []*activeTask {
	tasks := make([]*activeTask, 0, len(a.tasks))
	for _, t := range a.tasks {
		tasks = append(tasks, t)
	}
	slices.SortFunc(tasks, func(x, y *activeTask) int { return int(int64(x.id) - int64(y.id)) })
	return tasks
}

// foldsLongHistory reports whether the process is busy with a long history: it has a load-only task that is not
// overdue, or a multipart load in progress. Its silence then does not count as a hang.
func (a *Attachment) foldsLongHistory(now time.Time) bool {
	for _, t := range a.tasks {
		if t.loadOnly && !t.overdue(now) {
			return true
		}
	}
	return len(a.parts) > 0
}
