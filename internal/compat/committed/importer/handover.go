package importer

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/committed"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

// catchUpTimeout is how long a run waits for Committed's ingestables to report no lag, which busy ones may never do.
const catchUpTimeout = 5 * time.Second

// backlogTimeout is how long a run waits for ingestables that advance, but have not reached the fixed positions.
const backlogTimeout = 5 * time.Minute

// observation is the status of one of Committed's ingestables.
type observation struct {
	Phase    string
	CaughtUp bool
	slot     committed.SlotProgress
}

// capture is an ingestable whose handover has been requested.
type capture struct {
	Document config
	committed.CaptureProgress
	// Fixed is set once Gesta has a position in the database, and Deleted if Committed no longer has the ingestable.
	Fixed, Deleted bool
}

func handoverPath(id string) string { return "/v1/import/handover/" + url.PathEscape(id) }

func (s Server) postHandover(ctx context.Context, path string, c config, q committed.HandoverRequest) error {
	q.MimeType, q.Data = c.MimeType, c.Data
	body, _ := json.Marshal(q) // cannot fail for strings and numbers
	return s.call(ctx, http.MethodPost, path, mimeJSON, body, nil)
}

// cancelHandovers releases what Gesta holds for the ingestables that a catalog lacks.
func (s Server) cancelHandovers(ctx context.Context, keep catalog) error {
	status, err := s.importStatus(ctx)
	for id, h := range status.Handovers {
		if _, kept := keep.find("ingestable/" + id); err == nil && !kept && h.Phase != committed.HandoverDone {
			err = s.call(ctx, http.MethodDelete, handoverPath(id), "", nil, nil)
		}
	}
	return err
}

// drainCaptures waits briefly for Committed to pass the fixed positions, and copies what it has captured meanwhile.
func (m *migration) drainCaptures(ctx context.Context, c catalog) (map[string]observation, error) {
	progress, err := m.observeCaptures(ctx)
	if err != nil {
		return nil, err
	}
	return progress, m.copyLog(ctx, c)
}

// fixPositions makes Gesta fix a position in each captured database.
func (m *migration) fixPositions(ctx context.Context, c catalog) error {
	if !m.state.WithCaptured {
		return nil
	}
	m.state.To = m.To.URL
	for _, in := range c.of(document.KindIngestable) {
		if known := m.state.Captures[in.ID]; known != nil && known.Deleted {
			continue
		}
		started := &capture{Document: in}
		m.state.Captures[in.ID] = started
		if err := m.saveState(); err != nil {
			return err
		}
		head, err := m.head(ctx)
		if err != nil {
			return err
		}
		err = m.To.postHandover(ctx, handoverPath(in.ID), in, committed.HandoverRequest{After: head})
		if errs.CodeOf(err) == errs.Invalid {
			m.state.Report.note("%s: its tables will be compared with the imported rows, because Gesta cannot fix a "+
				"position: %s", in, errs.As(err).Message)
		} else if err != nil {
			return err
		}
		started.Fixed = err == nil
	}
	return nil
}

// observeCaptures returns the progress of the ingestables that run in Committed and have a fixed position.
func (m *migration) observeCaptures(ctx context.Context) (map[string]observation, error) {
	all := map[string]observation{}
	backoff := retry.Backoff{Min: 20 * time.Millisecond, Max: 200 * time.Millisecond}
	for deadline := time.Now().Add(catchUpTimeout); ; {
		lagging := false
		for id, c := range m.state.Captures {
			if !c.Fixed || c.Deleted || all[id].CaughtUp || all[id].slot.Passed {
				continue
			}
			var status observation
			if err := m.To.get(ctx, handoverPath(id), &status.slot); err != nil {
				return nil, err
			}
			if err := m.From.get(ctx, pathOf(document.KindIngestable, id)+"/status", &status); err != nil {
				return nil, err
			}
			all[id] = status
			lagging = lagging || !status.CaughtUp
		}
		if !lagging || time.Now().After(deadline) {
			return all, nil
		}
		if err := backoff.Wait(ctx); err != nil {
			return nil, err
		}
	}
}

// recordCaptures records the progress that the ingestables had before and after a quiet period, which began at an index.
// It reports whether one of them was still working through a backlog.
func (m *migration) recordCaptures(index uint64, before, after map[string]observation) (hasBacklog bool) {
	for id, last := range after {
		c, first := m.state.Captures[id], before[id]
		d, _ := c.Document.parse() // checked by readCatalog
		busy := len(m.merger.changedAfter(index, c.Document.types())) > 0
		hadNoLag := first.CaughtUp && last.CaughtUp
		c.Streaming = last.Phase == "streaming"
		c.CaughtUp = last.slot.Passed || hadNoLag && !busy
		c.KeptUp = hadNoLag && d.Ingestable.Dialect != document.Postgres
		hasBacklog = hasBacklog || busy && !first.slot.Passed && !c.KeptUp
	}
	return hasBacklog
}

// warnOfDuplicates names the syncables to which Committed still delivers changes that Gesta will deliver again.
func (m *migration) warnOfDuplicates(index uint64) {
	for _, in := range m.state.Catalog.of(document.KindIngestable) {
		c := m.state.Captures[in.ID]
		if c == nil || c.Deleted {
			continue
		}
		remedy := "stop Committed soon"
		if c.Fixed {
			remedy = "to prevent that, send DELETE " + m.From.URL + pathOf(in.Kind, in.ID) +
				" and repeat the command before you stop Committed"
		}
		for _, syncable := range m.state.Catalog.appendersOf(m.merger.changedAfter(index, in.types())) {
			m.state.Report.note("warning: Committed's %s was still capturing, so %s may receive its later changes twice; %s",
				in, syncable, remedy)
		}
	}
}

// comparisonWarnings names the ingestables whose tables Gesta will compare, for an operator who has yet to drop their
// slots. The import neither waits nor fails, because Committed never reports that a quiet table has caught up.
func (m *migration) comparisonWarnings() (warnings []string) {
	for _, in := range m.state.Catalog.of(document.KindIngestable) {
		c := m.state.Captures[in.ID]
		if c == nil || m.excludes(in) || c.Streaming && c.CaughtUp {
			continue
		}
		verb := "will"
		if c.Streaming && c.KeptUp { // unless its last changes match those in the binlog
			verb = "may"
		}
		warnings = append(warnings, fmt.Sprintf("warning: the tables of %s %s be compared with the imported rows. "+
			"That loses the order and the intermediate values of any changes that Committed has not captured; "+
			"keep the writers of these tables stopped until the import is complete", in, verb))
	}
	return warnings
}

// types returns the IDs of an ingestable's types.
func (c config) types() (ids []string) {
	d, _ := c.parse() // checked by readCatalog
	for _, t := range d.Ingestable.Topics {
		ids = append(ids, t.Rows.Topic)
	}
	return ids
}

// appendersOf returns the syncables of some types for which a repeated delivery would not be idempotent.
func (c catalog) appendersOf(types []string) catalog {
	return slices.DeleteFunc(c.of(document.KindSyncable), func(syncable config) bool {
		d, _ := syncable.parse() // checked by readCatalog
		return !syncable.skipsHistory() || !slices.Contains(types, d.Delivery().Topic)
	})
}

// mayCaptureMore reports whether Committed still has an ingestable that Gesta is ready to continue.
func (m *migration) mayCaptureMore() bool {
	for _, c := range m.state.Captures {
		if c.Fixed && !c.Deleted {
			return true
		}
	}
	return false
}

// reopenIfCaptureEnded returns to StageCopying if an operator has deleted one of Committed's ingestables since the
// verification, so that its last changes are imported too.
func (m *migration) reopenIfCaptureEnded(ctx context.Context) error {
	if !m.mayCaptureMore() || !m.isCommittedRunning(ctx) {
		return nil
	}
	running, err := m.From.list(ctx, document.KindIngestable)
	if err != nil {
		return err
	}
	for _, c := range m.state.Captures {
		if _, runs := running.find(c.Document.String()); c.Fixed && !c.Deleted && !runs {
			m.state.Report.Stage = StageCopying
		}
	}
	return nil
}

// handOver makes Gesta continue Committed's ingestables.
func (m *migration) handOver(ctx context.Context) error {
	ingestables := slices.DeleteFunc(m.state.Catalog.of(document.KindIngestable), m.excludes)
	if err := m.To.cancelHandovers(ctx, ingestables); err != nil {
		return err
	}
	for _, in := range ingestables {
		c := m.state.Captures[in.ID]
		q := committed.HandoverRequest{CaptureProgress: c.CaptureProgress}
		err := m.To.postHandover(ctx, handoverPath(in.ID)+"/finish", in, q)
		if err == nil {
			err = m.awaitHandover(ctx, c)
		}
		if errs.CodeOf(err) == errs.Invalid {
			return withRemedy(err, "remove the cause, or pass --exclude %s", in)
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (m *migration) awaitHandover(ctx context.Context, c *capture) error {
	backoff := retry.Backoff{Min: 50 * time.Millisecond, Max: 500 * time.Millisecond}
	for {
		status, err := m.To.importStatus(ctx)
		switch h, exists := status.Handovers[c.Document.ID]; {
		case err != nil || !exists: // an operator has posted the ingestable instead
			return err
		case h.Failure != "":
			return errs.New(errs.Conflict, "cannot continue %s: %s", c.Document, h.Failure)
		case h.Phase == committed.HandoverDone:
			m.describeHandover(c, h)
			return nil
		}
		m.Progress("handing over", int64(status.Commits), -1)
		if err := backoff.Wait(ctx); err != nil {
			return err
		}
	}
}

func (m *migration) describeHandover(c *capture, h committed.HandoverStatus) {
	r := &m.state.Report
	switch {
	case h.Compared != "":
		r.omit("the order and the intermediate values of the changes that Committed's %s had not captured", c.Document)
		r.note("%s: its tables were compared with the imported rows, because %s; differences written: %d",
			c.Document, h.Compared, h.Changes)
	case h.Ambiguous:
		r.omit("possibly, repetitions of the last changes of %s, which are identical to imported ones", c.Document)
	case h.Matched:
		r.note("%s: the changes that both servers captured were matched by content; "+
			"if the same changes were repeated at that point, the history lacks the repetition", c.Document)
	}
	if h.Changes == 0 || c.Deleted {
		return
	}
	for _, syncable := range m.state.Catalog.appendersOf(c.Document.types()) {
		r.note("%s: captured tables have changed since the verification; if Committed was still running then, "+
			"the syncable receives those changes twice", syncable)
	}
}

// awaitTables waits until the tables that apply the imported commits again have their former rows.
func (m *migration) awaitTables(ctx context.Context) error {
	for _, c := range m.state.Catalog.of(document.KindSyncable) {
		if c.skipsHistory() || m.excludes(c) {
			continue
		}
		status, err := m.To.status(ctx, c.ID)
		if err == nil {
			status, err = m.await(ctx, m.To, c.ID, status.HeadIndex, "repair it, or pass --exclude "+c.String())
		}
		if err != nil {
			return err
		}
		if status.DeadLetters > 0 {
			m.state.Report.omit("the changes that the table of %s has rejected (%d): they are dead letters in Gesta",
				c, status.DeadLetters)
		}
	}
	return nil
}
