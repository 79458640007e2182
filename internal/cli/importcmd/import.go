package importcmd

import (
	"cmp"
	"io"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// ImportCmd is "gesta import".
type ImportCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	File        string `arg:"" name:"file" help:"File with one JSON CloudEvent per line (or, with --type or --command, plain JSON data, CSV or TSV), optionally gzipped; - reads standard input."`
	Topic       string `name:"topic" required:"" placeholder:"TOPIC" help:"Topic to import into. It is created if it does not exist. With --command, the entity kind."`
	KeyFrom     string `name:"key-from" default:"subject" placeholder:"NAME" help:"CloudEvents attribute to use as the stream key: subject, source, type, id or the name of an extension attribute. Use data.FIELD for a field of the data or a CSV column, or none to put all events in one stream with an empty key (default subject)."`
	Type        string `name:"type" placeholder:"TYPE" help:"Treat each line as plain JSON data or a CSV row instead of a CloudEvent, and import it with this event type. Requires --key-from data.FIELD or --key-from none."`
	Command     string `name:"command" placeholder:"NAME" help:"Send each JSON object or CSV row as this command, which must create one entity. Requires --key-from data.FIELD."`
	Yes         bool   `name:"yes" help:"Confirm --command. Without this flag, the import only reports how many commands it would send, and which subscriptions would receive their events."`
	IDFrom      string `name:"id-from" placeholder:"data.FIELD" help:"Field of the data or CSV column to use as the ID of events that have none. It must be unique within a stream."`
	OnDuplicate string `name:"on-duplicate" enum:"stop,skip,import" default:"stop" help:"Action on a line without an ID if an earlier import wrote it from another file or with other options, or if its stream was erased or deleted: stop the import, skip the line, or import it as a new event (default stop)."`
	OnError     string `name:"on-error" enum:"stop,skip" default:"stop" help:"Action on an invalid line: stop the import, or skip the line and continue (default stop). With skip, an event that no attached build can load is imported with a warning."`
	Unchecked   bool   `name:"unchecked" help:"Import events even if no attached build of the entity's handler can load them."`
	NoCreate    bool   `name:"no-create" help:"Fail if the topic does not exist, instead of creating it."`
	Preview     bool   `name:"preview" help:"Show the inferred columns and the first events or commands without importing anything. Needs no server."`
	Format      string `name:"format" enum:"auto,json,csv,tsv" default:"auto" help:"Input format: json, csv or tsv. By default, it is inferred from the file's name and content."`

	tableFlags `embed:""`
}

// Help returns the detailed help for gesta import.
func (ImportCmd) Help() string {
	return `With --command, each JSON object or CSV row is a command that creates one entity, so the handler's types and rules and the
topic's constraints apply. The key and empty cells are left out of the command. Its events have the metadata imported=true, which a
subscription can exclude. A rejected row, or a different row for an existing entity, is an invalid line. Repeating the import adds
nothing.

Without --command, each line is appended as an event. If a started build is attached and declares the event's type, a line that no
attached build can load is invalid. With --on-error skip, or in an export, such a line is imported with a warning.

Imports of events are idempotent too. Within its stream, an event is identified by its CloudEvents source and id attributes together,
so importing the same file again adds nothing, no matter how much later. To guarantee this, the import looks for each event in its
stream before writing it, so importing into existing streams is slower. Events with the same key keep their order.

A line without an id gets one derived from the file's content up to that line, unless --id-from is given. After you edit the file,
the later lines have new IDs. The import then stops at the first line that is identical to an imported event; pass --on-duplicate skip
to add only the missing lines.

The streams of an export start at their original revisions. Revisions that are missing within a stream cannot be skipped, and the
import reports how many events it renumbered.

For CSV and TSV, each row becomes a JSON object. The encoding, delimiter, header and column types are inferred, and --preview shows
them. If the file is ambiguous, the import writes nothing and names the flag that resolves the ambiguity.

If the server becomes unavailable, the import waits and then resumes. Use --timeout to limit the wait.

Examples:

    gesta import customers.csv --topic customer --command Register --key-from data.id --yes
    gesta import history.ndjson.gz --topic files
    gesta import customers.json --topic customers --type CustomerImported --key-from data.id
    gesta import payments.csv --topic payments --type PaymentImported --key-from data.account --preview
    gesta export --topic orders | gesta import - --topic orders --addr other:7070`
}

// Events imports CloudEvents from r, keyed by their subjects, without reporting the topics that it creates. name
// identifies r in errors, and size is its length in bytes.
func Events(a *command.App, server *client.Client, topic, name string, r io.Reader, size int64) (Totals, error) {
	from, err := newSource(name, r, size)
	if err != nil {
		return Totals{}, err
	}
	key, err := parseKeyFrom("subject")
	if err != nil {
		return Totals{}, err
	}
	m := &importer{app: a, server: server, source: from, topic: topic, key: key}
	m.unchecked.Store(true)
	return m.run()
}

// Run executes the command.
func (c *ImportCmd) Run(a *command.App) error {
	if err := c.checkCommandFlags(); err != nil {
		return err
	}
	from, err := openUndecoded(a, c.File)
	if err != nil {
		return err
	}
	defer from.close()
	spool := &scratchFile{limit: spoolMemory}
	defer spool.close()
	m := &importer{
		app: a, source: from, topic: c.Topic, typ: cmp.Or(c.Type, c.Command), sendsCommands: c.Command != "",
		keyFromSubject: c.KeyFrom == "subject", onDuplicate: c.OnDuplicate, skip: c.OnError == "skip", noCreate: c.NoCreate,
	}
	m.unchecked.Store(c.Unchecked)
	if c.Format == "json" || c.Format == "auto" && !c.tableFlags.given() && !from.looksLikeTable() {
		err = c.prepareJSON(m)
	} else {
		err = c.prepareTable(m, spool)
	}
	if err != nil {
		return err
	}
	if c.Preview {
		return c.preview(m)
	}
	startTimeout := c.Timeout
	if !a.TimeoutGiven {
		c.Timeout = command.NoTimeout
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	m.server = server
	if m.sendsCommands {
		err = c.planCommands(m, startTimeout)
	} else {
		err = c.planEvents(m)
	}
	if err != nil {
		return err
	}
	total, err := m.run()
	noteImported(a, total, m.unit())
	if err == nil && c.JSON() {
		return a.PrintJSON(total)
	}
	if a.Ctx.Err() != nil {
		return command.WithHint(err, "interrupted: run the same import again to resume; events that were already imported are skipped")
	}
	switch code := client.CodeOf(err); {
	case code == client.CodeNotFound:
		return a.TopicHint(server, c.Topic, err)
	case isTransient(err), code == client.CodeNoSpace:
		return command.WithHint(err, "run the same import again to resume; events that were already imported are skipped")
	}
	return err
}

// checkCommandFlags rejects the flags that do not apply to --command.
func (c *ImportCmd) checkCommandFlags() error {
	switch {
	case c.Command == "":
		return nil
	case c.Type != "" || c.IDFrom != "" || c.OnDuplicate != "stop" || c.Unchecked:
		return errs.New(errs.Invalid, "--type, --id-from, --on-duplicate and --unchecked apply to events, and cannot be combined with --command")
	case c.KeyFrom == "none" || c.KeyFrom == "subject" && !c.Preview:
		return errs.New(errs.Invalid, "--command requires --key-from data.FIELD, which names the column or field with each entity's key")
	}
	return nil
}

// preview implements --preview. It needs no server, but lists the subscriptions for --command if there is one.
func (c *ImportCmd) preview(m *importer) error {
	if err := m.preview(c.OutputFlag); err != nil || !m.sendsCommands {
		return err
	}
	server, err := m.app.Connect(c.Remote)
	if err == nil {
		defer server.Close()
		m.server = server
		err = m.noteSubscriptions()
	}
	if err != nil {
		m.warnOfUnlistedSubscriptions(err)
	}
	return nil
}

// planEvents looks up the topic of an import of events, and configures the importer for it.
func (c *ImportCmd) planEvents(m *importer) error {
	topic, err := m.server.Topic(m.app.Ctx, c.Topic)
	m.createsTopic = client.CodeOf(err) == client.CodeNotFound
	if err != nil && !m.createsTopic {
		return err
	}
	m.hadEvents = topic.Events > 0
	return c.checkDefaultKey(m)
}

// prepareJSON validates the flags for JSON input and configures the importer.
func (c *ImportCmd) prepareJSON(m *importer) (err error) {
	if m.key, err = parseKeyFrom(c.KeyFrom); err != nil {
		return err
	}
	m.keyPath, m.idPath = dataPath(c.KeyFrom), dataPath(c.IDFrom)
	switch {
	case c.tableFlags.given():
		return errs.New(errs.Invalid, "flags for CSV cannot be combined with --format json")
	case c.IDFrom != "" && m.idPath == nil:
		return errs.New(errs.Invalid, "invalid --id-from %q: must be data.FIELD", c.IDFrom)
	case m.typ != "" && m.keyPath == nil && c.KeyFrom != "none" && c.KeyFrom != "subject":
		return command.WithHint(errs.New(errs.Invalid, "--key-from %q names a CloudEvents attribute, but with --type or --command the lines are plain data", c.KeyFrom),
			"to use the field of that name, pass "+display.FlagWord("--key-from", "data."+c.KeyFrom))
	}
	m.source.decode()
	return nil
}

// prepareTable infers how to read CSV or TSV input and configures the importer. Unless this is a preview, it also
// validates the input.
func (c *ImportCmd) prepareTable(m *importer, spool *scratchFile) error {
	options, err := c.tableFlags.options()
	if err != nil {
		return err
	}
	if c.Format == "tsv" && options.Delimiter == 0 {
		options.Delimiter = '\t'
	}
	if !c.Preview && (m.typ == "" || m.keyFromSubject) {
		return command.WithHint(errs.New(errs.Invalid, "%s is CSV or TSV, which requires --type and --key-from", m.source.name),
			"pass --type TYPE to set the event type, and --key-from data.COLUMN or --key-from none to set the key; --preview lists the columns",
			"to create an entity from each row, pass --command NAME instead of --type")
	}
	table, err := m.source.openTable(options, spool)
	if err != nil {
		return err
	}
	keyColumn := c.KeyFrom
	if m.keyFromSubject || keyColumn == "none" {
		keyColumn = ""
	}
	if m.rows, err = newRowSource(table, keyColumn, c.IDFrom); err != nil || c.Preview {
		return m.source.tableError(err)
	}
	if err := m.checkTable(); err != nil {
		return err
	}
	noteTable(m.app, m.source.name, table, true)
	return nil
}

// checkDefaultKey rejects plain data without --key-from, which would put all events in the stream with the empty key.
func (c *ImportCmd) checkDefaultKey(m *importer) error {
	if c.Type == "" || !m.keyFromSubject {
		return nil
	}
	return command.WithHint(errs.New(errs.Invalid, "--type requires --key-from, because plain data has no subject to use as the stream key"),
		"pass --key-from data.FIELD, or --key-from none to put all events in one stream with an empty key")
}

// noteImported prints the summary of an import.
func noteImported(a *command.App, t Totals, unit string) {
	elapsed := time.Duration(t.Seconds * float64(time.Second))
	skipped := ""
	if t.Skipped > 0 {
		skipped = ", " + display.Count(uint64(t.Skipped), "invalid line") + " skipped"
	}
	if t.noSubject > 0 {
		a.Note("warning: %s without a subject got the empty key; pass --key-from to choose another key, or --key-from none if this is intended", display.Count(uint64(t.noSubject), "event"))
	}
	if t.erased > 0 {
		a.Note("warning: skipped %s for erased or deleted streams, counted as already present", display.Count(uint64(t.erased), "line"))
	}
	if t.changed > 0 {
		a.Note("warning: skipped %s that an earlier import stored with different content; the stored events are unchanged", display.Count(uint64(t.changed), "row"))
	}
	if t.unerased > 0 {
		a.Note(`an import never removes events; run "gesta erase TOPIC/KEY" for each stream that is still readable, with --event ID if it has newer events to keep`)
	}
	if t.Renumbered > 0 {
		a.Note("warning: %s got a different revision than in the export, starting with %s", display.Count(uint64(t.Renumbered), "event"), t.firstRenumbered)
		a.Note("  revisions change if the export lacks events within a stream, or if the topic has had other events")
	}
	a.Note("%s: %s imported, %s already present%s; %s, %s", t.Topic, display.Count(uint64(t.New), unit), display.Thousands(uint64(t.Known)), skipped,
		display.SecondsText(elapsed), display.Rate(t.New+t.Known, elapsed))
}
