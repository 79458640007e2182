package compatcmd

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/compat/committed"
	"github.com/gesta-db/gesta/internal/compat/committed/importer"
)

// ImportCommittedCmd is "gesta import-committed".
type ImportCommittedCmd struct {
	From           string   `name:"from" placeholder:"URL" help:"URL of the running Committed server. Required."`
	To             string   `name:"to" placeholder:"URL" help:"URL of a new \"gesta as committed\" server. Required, except with --abort."`
	Types          string   `name:"types" placeholder:"DIR" help:"Directory with the original document of each version of each type, as ID.VERSION.toml or ID.VERSION.json."`
	WithoutSchemas bool     `name:"without-schemas" help:"Import the type versions that have no file without validation and migrations."`
	Finish         bool     `name:"finish" help:"Confirm that Committed's writers are stopped: verify the copy, remove the webhooks and copy the other documents."`
	Abort          bool     `name:"abort" help:"Only remove the temporary webhooks from Committed, the local copy of its log, and the replication slots of an unfinished import."`
	Exclude        []string `name:"exclude" placeholder:"KIND/ID|INDEX" sep:"none" help:"Document or commit to omit, such as syncable/audit or 1742. Repeatable."`
	Listen         string   `name:"listen" placeholder:"HOST:PORT" help:"Address at which to receive the webhooks (default: a free loopback port)."`
	WebhookURL     string   `name:"webhook-url" placeholder:"URL" help:"URL at which Committed's nodes reach that address (default: http://HOST:PORT)."`
	WorkDir        string   `name:"work-dir" placeholder:"DIR" help:"Directory for the state and a copy of Committed's log (default: committed-import)."`
	ToTokenFile    string   `name:"to-token-file" placeholder:"FILE" help:"File with Gesta's API token, if it differs from COMMITTED_API_TOKEN."`

	command.OutputFlag `embed:""`
}

// Help returns the detailed help for gesta import-committed.
func (ImportCommittedCmd) Help() string {
	return `Copies the types and the retained log through a temporary webhook for each type, while Committed stays in use. Then stop
its writers and add --finish. To resume an interrupted import, run the command again. COMMITTED_API_TOKEN is sent to both servers.
See docs/migration/committed.md.

Examples:

    gesta import-committed --from http://localhost:8080 --to http://localhost:8081 --types types
    gesta import-committed --from http://localhost:8080 --to http://localhost:8081 --types types --finish`
}

// baseURL validates the value of a flag. The error does not quote it, because it may contain a password.
func baseURL(flag, text string) (string, error) {
	u, err := url.Parse(text)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != ""
	if !isHTTP || u.User != nil || strings.ContainsAny(text, "?#") {
		return "", errs.New(errs.Invalid, "%s must be a URL such as http://host:8080, without credentials or a query", flag)
	}
	return strings.TrimRight(text, "/"), nil
}

func (c *ImportCommittedCmd) options(a *command.App) (o importer.Options, err error) {
	if c.Abort && c.Finish {
		return o, errs.New(errs.Invalid, "--abort cannot be combined with --finish")
	}
	o = importer.Options{
		WorkDir: cmp.Or(c.WorkDir, "committed-import"), TypesDir: c.Types, WithoutSchemas: c.WithoutSchemas, Finish: c.Finish,
	}
	for _, name := range c.Exclude {
		if index, err := strconv.ParseUint(name, 10, 64); err == nil {
			o.ExcludedIndexes = append(o.ExcludedIndexes, index)
		} else {
			o.ExcludedDocuments = append(o.ExcludedDocuments, name)
		}
	}
	settings, err := committed.ParseSettings(a.Environ)
	if err != nil {
		return o, err
	}
	o.From.Token = settings.Token
	if o.From.Client, err = importer.NewClient(settings); err != nil {
		return o, err
	}
	o.To = o.From
	if c.ToTokenFile != "" {
		token, err := secretfile.Read(c.ToTokenFile)
		if err != nil {
			return o, errs.New(errs.Invalid, "cannot read --to-token-file: %w", err)
		}
		o.To.Token = strings.TrimSpace(string(token))
	}
	o.From.URL, err = baseURL("--from", c.From)
	if err == nil && !c.Abort {
		o.To.URL, err = baseURL("--to", c.To)
	}
	return o, err
}

// Run executes the command.
func (c *ImportCommittedCmd) Run(a *command.App) error {
	o, err := c.options(a)
	if err != nil {
		return err
	}
	if c.Abort {
		if err := importer.Abort(a.Ctx, o); err != nil {
			return err
		}
		a.Note("removed the temporary webhooks; Gesta keeps what has been imported")
		return nil
	}
	if o.Listener, err = net.Listen("tcp", cmp.Or(c.Listen, "127.0.0.1:0")); err != nil {
		return errs.New(errs.Invalid, "cannot use --listen: %w", err)
	}
	defer o.Listener.Close()
	address := o.Listener.Addr().(*net.TCPAddr)
	if address.IP.IsUnspecified() && c.WebhookURL == "" {
		return errs.New(errs.Invalid, "--listen names no host that Committed can connect to; name one, or set --webhook-url")
	}
	if o.WebhookURL, err = baseURL("--webhook-url", cmp.Or(c.WebhookURL, "http://"+address.String())); err != nil {
		return err
	}
	progress := command.StartProgress(a.Env, "reading", "commits")
	o.Progress = progress.SetPhase
	report, err := importer.Run(a.Ctx, o)
	progress.Finish()
	if err == nil || report.Stage == importer.StageDetached { // an operator needs the report before stopping Committed
		err = cmp.Or(err, c.print(a, report))
	}
	if err != nil {
		return command.WithHint(err, "run the command again to continue")
	}
	return nil
}

func (c *ImportCommittedCmd) print(a *command.App, r importer.Report) error {
	if c.JSON() {
		return a.PrintJSON(r)
	}
	lines := []string{fmt.Sprintf("copied %s, up to index %d", display.Count(r.Commits, "commit"), r.Index)}
	for _, t := range r.Types {
		lines = append(lines, fmt.Sprintf("  type/%s: %s, %s", t.ID,
			display.Count(uint64(t.Versions), "version"), display.Count(uint64(t.Entities), "change")))
	}
	lines = append(lines, "not copied:")
	for _, text := range r.NotCopied {
		lines = append(lines, "  "+text)
	}
	lines = append(lines, r.Notes...)
	switch r.Stage {
	case importer.StageCopying:
		lines = append(lines, "the import is not finished: stop Committed's writers, and run the command again with --finish")
	case importer.StageComplete:
		lines = append(lines, importOutcome(r))
	}
	for _, line := range lines {
		if _, err := fmt.Fprintln(a.Out, display.EscapeForTerminal(line)); err != nil {
			return err
		}
	}
	return nil
}

// importOutcome returns the last line of a finished import's report.
func importOutcome(r importer.Report) string {
	for _, t := range r.Types {
		if t.Omitted > 0 {
			return "warning: the import has ended without the captured history, which release 0.5 replaces with a new " +
				"snapshot; projections and history tables can differ from Committed's, so check them before you point " +
				"the clients at Gesta"
		}
	}
	return "the import is complete and verified, and its webhooks are removed; point the clients at Gesta"
}
