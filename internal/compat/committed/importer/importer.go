package importer

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/compat/committed"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

const (
	// quietPeriod is how long Committed must receive no proposal before a copy counts as complete.
	quietPeriod = 3 * time.Second
	// probeTimeout is how long a running Committed may take to answer a health check.
	probeTimeout = 5 * time.Second
)

// Options configures a run.
type Options struct {
	From, To Server
	// WorkDir keeps the state between runs.
	WorkDir string
	// TypesDir has a file for each version of each type, unless WithoutSchemas is set. It may be empty.
	TypesDir       string
	WithoutSchemas bool
	// Listener receives the webhooks' requests. Committed reaches it at WebhookURL.
	Listener   net.Listener
	WebhookURL string
	// ExcludedDocuments holds names of the form KIND/ID.
	ExcludedDocuments []string
	ExcludedIndexes   []uint64
	// Finish asserts that Committed's writers are stopped.
	Finish bool
	// Progress reports a number of commits, and the completed fraction if that is not negative.
	Progress func(verb string, commits int64, fraction float64)
}

// migration holds the state of one run.
type migration struct {
	Options
	state    state
	spools   map[string]*spool // by the ID of the webhook
	receiver *receiver
	merger   *merger
	loader   *loader
}

// inWorkDir calls run while it has exclusive use of the work directory.
func (m *migration) inWorkDir(run func() error) error {
	if err := os.MkdirAll(m.WorkDir, 0o700); err != nil {
		return errs.New(errs.Invalid, "cannot create the work directory: %w; set --work-dir", err)
	}
	lock, err := vfs.OS().Lock(filepath.Join(m.WorkDir, lockFile))
	if err != nil {
		return err
	}
	defer lock.Close()
	return run()
}

// Abort removes the temporary webhooks from Committed, and their spools. In Gesta, it only cancels the handovers,
// whose replication slots would retain WAL.
func Abort(ctx context.Context, o Options) error {
	m := &migration{Options: o}
	return m.inWorkDir(func() error { return cmp.Or(m.removeUnused(ctx), m.abortHandovers(ctx)) })
}

func (m *migration) abortHandovers(ctx context.Context) error {
	if m.loadState() != nil || len(m.state.Captures) == 0 { // an unreadable state must not prevent an abort
		return nil
	}
	m.To.URL = cmp.Or(m.To.URL, m.state.To)
	if err := m.To.cancelHandovers(ctx, nil); err != nil {
		return withRemedy(err, "start Gesta so that it can drop its replication slots, or drop them yourself")
	}
	return nil
}

// Run starts or continues a migration. After an error, only the report's stage is valid unless that is StageVerified
// or later.
func Run(ctx context.Context, o Options) (Report, error) {
	m := &migration{Options: o, spools: map[string]*spool{}, receiver: &receiver{}}
	err := m.inWorkDir(func() error { return m.run(ctx) })
	report := m.state.Report
	if report.Stage == StageDetached { // these are not stored, because they no longer apply to the final report
		report.Notes = append(report.Notes, m.comparisonWarnings()...)
	}
	return report, err
}

func (m *migration) run(ctx context.Context) error {
	if err := m.loadState(); err != nil {
		return err
	}
	target, err := m.To.importStatus(ctx)
	if err != nil {
		return err
	}
	report := &m.state.Report
	if report.Stage != StageCopying && target.ImportProgress != report.ImportProgress {
		return errs.New(errs.Conflict, "%s does not have the commits that were verified; correct --to, "+
			"or start again with another --work-dir", m.To.URL)
	}
	if report.Stage != StageCopying && target.Obstacle == "" {
		if err := m.reopenIfCaptureEnded(ctx); err != nil {
			return err
		}
	}
	for report.Stage != StageComplete {
		var next Stage
		switch report.Stage {
		case StageCopying:
			next, err = StageVerified, m.copy(ctx, target)
		case StageVerified:
			next, err = StageDetached, m.detach(ctx)
		case StageDetached:
			next, err = StageComplete, m.takeOver(ctx)
		default:
			err = errs.New(errs.Corrupt, "%s has the unknown stage %.40q; use another --work-dir", stateFile, report.Stage)
		}
		if err != nil || (report.Stage == StageCopying && !m.Finish) {
			return err
		}
		report.Stage = next
		if err := m.saveState(); err != nil {
			return err
		}
	}
	return nil
}

// copy copies the types and the log. With Finish, it also verifies that the copy is complete.
func (m *migration) copy(ctx context.Context, target committed.ImportStatus) (err error) {
	if m.From.URL == m.To.URL {
		return errs.New(errs.Invalid, "--from and --to are the same server; start Gesta at another address")
	}
	if target.Obstacle != "" {
		return errs.New(errs.Conflict, "cannot import into %s, because %s; %s", m.To.URL, target.Obstacle, emptyTarget)
	}
	m.state.Report = Report{Stage: StageCopying, Types: []TypeReport{}}
	m.state.WithCaptured = target.WithCaptured
	c, err := m.readCatalog(ctx)
	if err != nil {
		return err
	}
	versions, err := m.readTypes(ctx, c)
	if err != nil {
		return err
	}
	if err := m.copyTypes(ctx, versions); err != nil {
		return err
	}
	defer m.closeSpools()
	if err := m.openSpools(c.of(document.KindType)); err != nil {
		return err
	}
	m.receiver.spools = m.spools
	server := &http.Server{Handler: m.receiver, ReadTimeout: requestTimeout}
	go func() { _ = server.Serve(m.Listener) }() // a failure stalls the webhooks, which is reported
	defer func() {
		_ = server.Close() // Committed repeats the requests in flight
		err = cmp.Or(err, m.saveState())
	}()
	if err := m.removeUnused(ctx); err != nil {
		return err
	}
	if err := m.postWebhooks(ctx); err != nil {
		return err
	}
	m.merger = newMerger(m.spools, c, m.ExcludedIndexes, target.WithCaptured)
	m.loader = &loader{to: m.To, stored: target.ImportProgress}
	m.loader.batch.WithCaptured = target.WithCaptured
	err = m.copyLog(ctx, c)
	if err == nil && m.Finish {
		m.state.Catalog = c
		err = m.verifyStopped(ctx, c)
	}
	m.describeCopy(versions)
	return err
}

// copyLog copies the commits up to the current head of Committed's log.
func (m *migration) copyLog(ctx context.Context, c catalog) error {
	head, err := m.catchUp(ctx)
	if err != nil {
		return err
	}
	// A type that was created before the head would be missing from the commits.
	now, err := m.readCatalog(ctx)
	if err != nil {
		return err
	}
	if !slices.Equal(c, now) {
		return errs.New(errs.Conflict, "Committed's documents have changed during the run")
	}
	err = m.merger.readTo(head, func(commit committed.ImportedCommit) error {
		m.Progress("writing", int64(m.loader.added.Commits), float64(commit.Index)/float64(head))
		return cmp.Or(ctx.Err(), m.loader.add(ctx, commit))
	})
	if err != nil {
		return err
	}
	m.state.Report.Index = head
	return m.loader.verify(ctx)
}

// verifyStopped checks that Committed has delivered the copied commits, and receives no further proposals.
func (m *migration) verifyStopped(ctx context.Context, c catalog) error {
	if err := m.fixPositions(ctx, c); err != nil {
		return err
	}
	if _, err := m.awaitDeliveries(ctx, c); err != nil {
		return err
	}
	if err := m.awaitQuiet(ctx, c); err != nil {
		return err
	}
	deadLetters, err := m.awaitDeliveries(ctx, c) // of the changes that were captured meanwhile
	if err != nil {
		return err
	}
	for _, syncable := range c {
		if !syncable.skipsHistory() {
			continue
		}
		if count := deadLetters[syncable.ID]; count > 0 {
			m.state.Report.omit("the dead letters of %s (%d): only Committed can replay them", syncable, count)
		}
		m.state.Report.note("%s: it continues after the imported commits; rebuild it to deliver them again", syncable)
	}
	return nil
}

// awaitDeliveries waits until Committed has delivered the copied commits that Gesta will not deliver. It returns the
// number of dead letters by syncable.
func (m *migration) awaitDeliveries(ctx context.Context, c catalog) (map[string]int, error) {
	index := m.merger.lastProposal
	if m.state.WithCaptured {
		index = m.merger.lastChange()
	}
	deadLetters := map[string]int{}
	for _, syncable := range c {
		if !syncable.skipsHistory() {
			continue
		}
		status, err := m.await(ctx, m.From, syncable.ID, index, "repair it, or pass --exclude "+syncable.String())
		if err != nil {
			return nil, err
		}
		deadLetters[syncable.ID] = status.DeadLetters
	}
	return deadLetters, nil
}

// awaitQuiet copies the log until a quiet period has passed without a backlog of captured changes, or for
// backlogTimeout. It fails if a proposal arrives.
func (m *migration) awaitQuiet(ctx context.Context, c catalog) error {
	lastProposal, deadline := m.merger.lastProposal, time.Now().Add(backlogTimeout)
	before, err := m.drainCaptures(ctx, c)
	if err != nil {
		return err
	}
	for {
		index := m.merger.lastChange()
		if err := retry.Sleep(ctx, quietPeriod); err != nil {
			return err
		}
		after, err := m.drainCaptures(ctx, c)
		if err != nil {
			return err
		}
		if m.merger.lastProposal != lastProposal {
			return errs.New(errs.Conflict, "Committed is still receiving proposals, most recently at index %d; stop its writers",
				m.merger.lastProposal)
		}
		hasBacklog := m.recordCaptures(index, before, after)
		if !hasBacklog || time.Now().After(deadline) {
			m.warnOfDuplicates(index)
			return nil
		}
		before = after
	}
}

// detach removes the webhooks. It keeps the spools as long as reopenIfCaptureEnded may need them.
func (m *migration) detach(ctx context.Context) error {
	if m.mayCaptureMore() {
		return m.removeWebhooks(ctx)
	}
	return m.removeUnused(ctx)
}

// takeOver starts the ingestables and syncables in Gesta. As long as Committed captures changes, both would write them
// to the same tables.
func (m *migration) takeOver(ctx context.Context) error {
	if err := m.copyDocuments(ctx, document.KindDatabase); err != nil {
		return err
	}
	if ingestables := m.state.Catalog.of(document.KindIngestable); len(ingestables) > 0 && m.isCommittedRunning(ctx) {
		return errs.New(errs.Conflict, "the copy is verified, but Committed is still running; %s",
			m.stopInstructions(ingestables))
	}
	if m.state.WithCaptured {
		if err := m.handOver(ctx); err != nil {
			return err
		}
	}
	for _, kind := range []document.Kind{document.KindIngestable, document.KindSyncable} {
		if err := m.copyDocuments(ctx, kind); err != nil {
			return err
		}
	}
	var status struct{ ParkedWorkers []struct{ Kind, ID string } }
	if err := m.To.get(ctx, "/v1/cluster/status", &status); err != nil {
		return err
	}
	for _, w := range status.ParkedWorkers {
		if w.Kind == "ingest" {
			return errs.New(errs.Conflict, "ingestable %.80s is parked; remove the cause that %s/status reports, "+
				"and delete the ingestable so that it is posted again", w.ID, m.To.URL+pathOf(document.KindIngestable, w.ID))
		}
	}
	if err := m.awaitTables(ctx); err != nil {
		return err
	}
	m.state.Catalog, m.state.Captures = nil, nil
	return m.removeUnusedSpools()
}

func (m *migration) isCommittedRunning(ctx context.Context) bool {
	if m.From.URL == m.To.URL { // Gesta has taken over the address
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return errs.CodeOf(m.From.send(ctx, http.MethodGet, "/health", "", nil, nil)) != errs.Unavailable
}
