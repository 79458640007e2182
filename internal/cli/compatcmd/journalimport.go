package compatcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/journal"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/readside"
)

// ImportJournalCmd is "gesta import-journal".
type ImportJournalCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	DBHost    string   `name:"db-host" placeholder:"HOST" help:"PostgreSQL host (COS_DB_HOST; default localhost)."`
	DBPort    string   `name:"db-port" placeholder:"PORT" help:"PostgreSQL port (COS_DB_PORT; default 5432)."`
	DBName    string   `name:"db-name" placeholder:"NAME" help:"Database name (COS_DB_NAME; default postgres)."`
	DBSchema  string   `name:"db-schema" placeholder:"NAME" help:"Database schema that contains the journal tables (COS_DB_SCHEMA; default public)."`
	DBUser    string   `name:"db-user" placeholder:"NAME" help:"Database user (COS_DB_USER; default postgres). Set the password in COS_DB_PASSWORD."`
	NumShards string   `name:"num-shards" placeholder:"N" help:"Value of COS_NUM_SHARDS that the server will use after the migration: the number of entity partitions that each read side processes in parallel. Unrelated to Gesta's shards (default 9)."`
	Exclude   []string `name:"exclude" placeholder:"ENTITY" sep:"none" help:"ID of an entity to exclude from the import. Repeatable."`
	IsStopped bool     `name:"is-stopped" help:"Confirm that Chief of State is stopped, even though the database has sessions that appear to belong to it."`
	DryRun    bool     `name:"dry-run" help:"Read the journal and report what would be imported, without writing anything."`
}

// Help returns the detailed help for gesta import-journal.
func (ImportJournalCmd) Help() string {
	return `Stop all Chief of State nodes first. The import reads their PostgreSQL database without modifying it, and writes to a running Gesta
server that has no entities yet. It copies every event with its revision, timestamp and resulting state, and the position of each read
side. No handler is called. At the end, the imported data is verified against the journal.

Connection settings come from the Chief of State environment variables; flags override them. To resume an interrupted import, run the
command again.

Examples:

    gesta import-journal --dry-run
    COS_DB_PASSWORD=secret gesta import-journal --db-host db.example --db-name orders --addr gesta:7070`
}

// settings returns the Chief of State settings from the environment, overridden by flags.
func (c *ImportJournalCmd) settings(a *command.App) (chiefofstate.Settings, error) {
	environ := slices.Clone(a.Environ)
	for name, value := range map[string]string{
		"COS_DB_HOST": c.DBHost, "COS_DB_PORT": c.DBPort, "COS_DB_NAME": c.DBName, "COS_DB_SCHEMA": c.DBSchema,
		"COS_DB_USER": c.DBUser, "COS_NUM_SHARDS": c.NumShards,
	} {
		if value != "" {
			environ = slices.DeleteFunc(environ, func(pair string) bool { return strings.HasPrefix(pair, name+"=") })
			environ = append(environ, name+"="+value)
		}
	}
	s, _, err := chiefofstate.ParseSettings(environ)
	return s, err
}

// Run executes the command.
func (c *ImportJournalCmd) Run(a *command.App) error {
	settings, err := c.settings(a)
	if err != nil {
		return err
	}
	if !a.TimeoutGiven {
		c.Timeout = command.NoTimeout
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	from, err := journal.Open(a.Ctx, settings.Journal)
	if err != nil {
		return err
	}
	defer from.Close()
	switch err := from.CheckStopped(a.Ctx, c.IsStopped); {
	case err != nil && c.DryRun:
		_, message := command.CodeOf(err)
		a.Note("resolve before importing: %s", message)
	case err != nil:
		return command.WithHint(err, "if these sessions belong to another program, add --is-stopped")
	}
	to := &entityLog{server: server, span: command.NewImportRecorder(server, chiefofstate.Topic)}
	i := &journalImport{app: a, from: from, server: server, to: to, command: c}
	i.total.DryRun = c.DryRun
	i.progress = command.StartProgress(a.Env, "checking", "events")
	err = i.run(settings)
	elapsed := i.progress.Finish()
	i.total.Seconds = elapsed.Seconds()
	if err != nil {
		return i.addHint(err)
	}
	if c.JSON() {
		return a.PrintJSON(i.total)
	}
	i.total.print(a, elapsed)
	return nil
}

// journalImport holds the state of one run of gesta import-journal.
type journalImport struct {
	app      *command.App
	command  *ImportJournalCmd
	from     *journal.Journal
	server   *client.Client
	to       *entityLog
	progress *command.Progress
	total    JournalTotals
}

// JournalTotals holds the results of a journal import. It is also the JSON output.
type JournalTotals struct {
	DryRun   bool  `json:"dry_run,omitempty"`
	Events   int64 `json:"events"` // events in the journal, except omitted ones
	New      int64 `json:"new"`    // events written by this run
	Entities int64 `json:"entities"`
	States   int64 `json:"states"` // states verified against a snapshot
	// Incomplete maps each entity that has a gap in the journal to the revision at which its import starts.
	Incomplete map[string]uint64 `json:"incomplete,omitempty"`
	Omitted    int64             `json:"left_out,omitempty"` // events omitted because they precede a gap
	Without    []string          `json:"without,omitempty"`
	// Eventless counts the entities that have a snapshot but no events, and therefore cannot be imported.
	Eventless int64              `json:"eventless,omitempty"`
	ReadSides []importedReadSide `json:"read_sides"`
	Seconds   float64            `json:"seconds"`
}

// importedReadSide describes one imported read side.
type importedReadSide struct {
	Name   string `json:"name"`
	Paused []int  `json:"paused,omitempty"` // paused tags
}

// step returns a callback that reports the progress of the phase named verb.
func (i *journalImport) step(verb string) journal.ProgressFunc {
	return func(events int64, fraction float64) { i.progress.SetPhase(verb, events, fraction) }
}

// run plans the import, copies and verifies the events, and then recreates the read sides.
func (i *journalImport) run(settings chiefofstate.Settings) error {
	ctx := i.app.Ctx
	defined, err := readside.Definitions(&settings.ReadSides)
	if err != nil {
		return err
	}
	plan, err := i.from.Plan(ctx, settings.Tags, i.command.Exclude, i.step("checking"))
	if errs.CodeOf(err) == errs.Invalid {
		return command.WithHint(err, "restore the missing journal rows from a backup, or skip these entities with --exclude ENTITY")
	}
	if err != nil {
		return err
	}
	i.total.plan(plan)
	if i.command.DryRun {
		return nil
	}
	next, err := i.from.Begin(ctx, plan, i.to)
	if err != nil {
		return err
	}
	over, err := i.alreadyCompleted(ctx)
	if err != nil {
		return err
	}
	if over && next.Complete { // its read sides may have advanced since, so only verify
		return i.compare(ctx, plan)
	}
	if err := i.allowAppends(ctx); err != nil {
		return err
	}
	if err := i.mark(ctx, journal.TypeImportBegan); err != nil {
		return err
	}
	i.total.New, err = next.Import(ctx, i.step("importing"))
	i.to.span.Close(ctx)
	if err != nil {
		return err
	}
	if err := i.compare(ctx, plan); err != nil {
		return err
	}
	if err := i.from.CheckUnchanged(ctx); err != nil {
		return err
	}
	sides := readSideImport{server: i.server, tags: settings.Tags, defined: defined, positions: map[journal.Position]string{}}
	for _, side := range plan.ReadSides {
		if err := sides.importOne(ctx, side); err != nil {
			return fmt.Errorf("read side %s: %w", side.Name, err)
		}
	}
	return i.mark(ctx, journal.TypeImportEnded)
}

// allowAppends makes the topic accept the import's appends. A topic that only the handler may write to belongs to a
// server that has served clients before. The import is refused while that server is serving, because clients would see
// entities without their history.
func (i *journalImport) allowAppends(ctx context.Context) error {
	declared, err := i.server.Resource(ctx, "topic", chiefofstate.Topic)
	if client.CodeOf(err) == client.CodeNotFound {
		return nil
	}
	var topic struct{ Writers string }
	if err == nil {
		err = json.Unmarshal(declared.Spec, &topic)
	}
	if err != nil || topic.Writers != "handler" {
		return err
	}
	status, err := i.server.Status(ctx)
	if err != nil {
		return err
	}
	there, err := i.to.Events(ctx)
	switch {
	case err != nil:
		return err
	case there > 0:
		return errs.New(errs.Conflict, "this server has already replaced Chief of State after an earlier import; "+
			"import into a server with an empty data directory")
	case status.Ready:
		return errs.New(errs.Conflict, "this server is already serving Chief of State clients; "+
			"restart it with COS_DB_HOST set so that it waits for the import")
	}
	text := []byte("kind: topic\nname: " + chiefofstate.Topic)
	_, _, err = i.server.Apply(ctx, []client.Declarations{{Name: "import-journal", Text: text}})
	return err
}

// alreadyCompleted reports whether an earlier import ran to completion.
func (i *journalImport) alreadyCompleted(ctx context.Context) (bool, error) {
	r := i.server.Read(ctx, client.TopicScope(journal.MarkerTopic), client.ReadOptions{Backwards: true, Limit: 1})
	defer r.Close()
	e, err := r.Next()
	if errors.Is(err, io.EOF) || client.CodeOf(err) == client.CodeNotFound {
		return false, nil
	}
	return err == nil && e.Type == journal.TypeImportEnded, err
}

// compare verifies the imported entities against the journal.
func (i *journalImport) compare(ctx context.Context, plan *journal.Plan) error {
	same, err := i.from.Compare(ctx, plan, i.to, i.step("comparing"))
	i.total.States, i.total.Eventless = same.States, same.Lost
	return err
}

// mark records that an import has started or completed. The Chief of State ports stay closed until it completes.
func (i *journalImport) mark(ctx context.Context, what string) error {
	_, err := i.server.Append(ctx, client.Append{Topic: journal.MarkerTopic, Events: []client.Event{{ID: client.NewID(),
		Type: what}}})
	return err
}

// plan fills in the totals that are known before the import starts.
func (t *JournalTotals) plan(p *journal.Plan) {
	t.Events, t.Entities, t.ReadSides = p.Events, p.Entities, []importedReadSide{}
	t.Incomplete, t.Omitted, t.Without = p.Gaps, p.Skipped, p.Excluded
	for _, s := range p.ReadSides {
		side := importedReadSide{Name: s.Name}
		for tag, paused := range s.Paused {
			if paused {
				side.Paused = append(side.Paused, tag)
			}
		}
		t.ReadSides = append(t.ReadSides, side)
	}
}

// addHint adds recovery advice to an import error.
func (i *journalImport) addHint(err error) error {
	const again = "run the same import again to resume"
	if i.app.Ctx.Err() != nil {
		return command.WithHint(err, "interrupted: "+again)
	}
	switch code, _ := command.CodeOf(err); code {
	case errs.Busy, errs.NoSpace, errs.NoLeader, errs.Unavailable, errs.UnknownOutcome:
		return command.WithHint(err, again)
	case errs.TooLarge:
		return command.WithHint(err, "start the server with \"gesta as chief-of-state\", which raises the limits to match Chief of State, and "+again)
	}
	return err
}

// maxListedEntities limits how many entities the summary lists by name.
const maxListedEntities = 20

// print prints the summary of the import.
func (t *JournalTotals) print(a *command.App, elapsed time.Duration) {
	took := display.SecondsText(elapsed)
	what := display.Count(uint64(t.Events), "event") + " of " + entities(t.Entities)
	sides := display.Count(uint64(len(t.ReadSides)), "read side")
	if t.DryRun {
		a.Note("dry run: %s and %s would be imported; nothing was changed; %s", what, sides, took)
	} else {
		a.Note("%s: %s present, %s of them new; %s verified against snapshots; %s; %s", chiefofstate.Topic, what,
			display.Thousands(uint64(t.New)), display.Count(uint64(t.States), "state"), sides, took)
	}
	for n, entity := range slices.Sorted(maps.Keys(t.Incomplete)) {
		if n == maxListedEntities {
			a.Note("%s not shown also have incomplete histories; use -o json to list them all", entities(int64(len(t.Incomplete)-n)))
			break
		}
		a.Note("entity %q starts at revision %d because the preceding event is missing from the journal", entity,
			t.Incomplete[entity])
	}
	for _, entity := range t.Without {
		a.Note("entity %q was excluded", entity)
	}
	if t.Eventless > 0 {
		a.Note("skipped %s with a snapshot but no events in the journal", entities(t.Eventless))
	}
}

// entities formats a number of entities, for example "1 entity".
func entities(n int64) string {
	if n == 1 {
		return "1 entity"
	}
	return fmt.Sprintf("%s entities", display.Thousands(uint64(n)))
}
