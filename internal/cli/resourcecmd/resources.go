package resourcecmd

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/resource"
)

// ApplyCmd is "gesta apply".
type ApplyCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	DryRun             bool    `name:"dry-run" help:"Preview the changes without applying them, and test expressions against the latest events."`
	Expect             *uint64 `name:"expect" placeholder:"N" help:"Apply only if no resource has changed since resource version N (optimistic concurrency control). Every apply or dry run prints the latest version, which is one counter for all resources."`
	Force              bool    `name:"force" help:"Apply even if a preflight check fails, for example because a secret is missing or an external system is unreachable."`
	Now                bool    `name:"now" help:"Enforce the retention policies in these files without the one-hour grace period of a new or stricter policy, and without the delay after a jump of the system clock. Every event is still retained for at least one minute."`
	confirmFlag        `embed:""`
	Files              []string `arg:"" name:"file" help:"Resource files, directories of .yaml, .yml and .json files, or - for standard input."`
}

// Help returns the detailed help for gesta apply.
func (ApplyCmd) Help() string {
	return `Resources describe the desired state of topics (including retention and compaction), subscriptions, change data capture (CDC) sources,
views, schemas (including migrations for upcasting), Protobuf descriptors, unique constraints, ownerships, access rules (RBAC),
OIDC issuers, auditing and backups.

All files are applied atomically. Each resource is replaced as a whole, so omitted fields return to their defaults. Resources that do
not appear in the files are unchanged. If a schema refers to a file as @PATH, that file is uploaded too, along with any
files that it references.

The output names the entities, views, subscriptions, derived topics and timers that a retention policy or a migration affects.

Examples:

    gesta apply orders.yaml
    gesta apply --dry-run resources/`
}

// HistoryCmd is "gesta history".
type HistoryCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Kind               string `arg:"" name:"kind" help:"Resource kind: topic, view, unique, subscription, source, schema, descriptors, ownership, access, audit, issuer or backup."`
	Name               string `arg:"" name:"name" help:"Resource name."`
}

// Help returns the detailed help for gesta history.
func (HistoryCmd) Help() string {
	return `A resource is a definition that you apply from YAML. To list the events of an entity, use "gesta read account/ann". To show one of its past states, use "gesta state account/ann --at REVISION".`
}

// RollbackCmd is "gesta rollback".
type RollbackCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	DryRun             bool `name:"dry-run" help:"Preview the changes without applying them."`
	confirmFlag        `embed:""`
	Expect             *uint64 `name:"expect" placeholder:"N" help:"Roll back only if no resource has changed since resource version N, as printed by the last apply or dry run."`
	Kind               string  `arg:"" name:"kind" help:"Resource kind: topic, view, unique, subscription, source, schema, descriptors, ownership, access, audit, issuer or backup."`
	Name               string  `arg:"" name:"name" help:"Resource name."`
	Change             uint64  `arg:"" name:"version" optional:"" help:"Version to restore, as shown by gesta history (default: the previous version)."`
}

// Help returns the detailed help for gesta rollback.
func (RollbackCmd) Help() string {
	return `A resource is a definition that you apply from YAML. This command does not undo events: to correct an entity, send it a command. To roll back your application, start its previous build; see docs/guides/deployments.md.`
}

// DeleteCmd is "gesta delete".
type DeleteCmd struct {
	command.Remote `embed:""`
	DryRun         bool    `name:"dry-run" help:"Report the consequences and the affected readers, without deleting anything."`
	Expect         *uint64 `name:"expect" placeholder:"N" help:"Delete only if no resource has changed since resource version N, as printed by the last apply or dry run."`
	Force          bool    `name:"force" help:"Delete a source even if its upstream is unreachable, which leaves its replication slot in the upstream database. For a schema, delete it even if its migrations, aliases or Protobuf messages apply to stored events; readers then get events as they were written, without conversion. For a view, delete it even if a running build has it."`
	Kind           string  `arg:"" name:"kind" help:"Resource kind: topic, view, unique, subscription, source, schema, descriptors, ownership, access, audit, issuer or backup."`
	Name           string  `arg:"" name:"name" help:"Resource name."`
}

// Help returns the detailed help for gesta delete.
func (DeleteCmd) Help() string {
	return `This command never deletes events. Its effect depends on the kind of resource:

- topic: deletes the topic itself, and fails if the topic has events. To delete the events too, use "gesta topics delete --with-events".

- source: stops ingestion, and drops the replication slot and publication that Gesta created in PostgreSQL. The ingested events remain. Outbox events that it has not ingested are lost.

- subscription: stops delivery. Data that was already delivered remains in the sink.

- schema: stops validating events against it. Fails if its migrations, aliases or Protobuf messages convert stored events on read, unless you pass --force.`
}

func applyOptions(dry, force bool, expect *uint64) (opts []client.ApplyOption) {
	if dry {
		opts = append(opts, client.DryRun())
	}
	if force {
		opts = append(opts, client.Force())
	}
	if expect != nil {
		opts = append(opts, client.ExpectChange(*expect))
	}
	return opts
}

// Run executes the command.
func (c *ApplyCmd) Run(a *command.App) error {
	texts, err := readResourceFiles(a, c.Files)
	if err != nil {
		return err
	}
	return splitProblems(c.apply(a, texts))
}

// apply applies resources with the files that they reference, and prints the effects.
func (c *ApplyCmd) apply(a *command.App, texts []client.Declarations) error {
	attached, err := collectAttachments(texts)
	if err != nil {
		return err
	}
	texts = attached.excludeFrom(texts)
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	opts := append(applyOptions(c.DryRun, c.Force, c.Expect), client.Attachments(attached.files...))
	if c.Now {
		opts = append(opts, client.Immediately())
	}
	if !c.DryRun && c.mayAsk(a, c.OutputFlag) && mayExpireEntities(texts) {
		preview, _, err := server.Apply(a.Ctx, texts, append(opts, client.DryRun())...)
		if err != nil {
			return err
		}
		if err := confirmEntityExpiry(a, preview...); err != nil {
			return err
		}
	}
	effects, change, err := server.Apply(a.Ctx, texts, opts...)
	if err != nil {
		return err
	}
	return printEffects(a, c.OutputFlag, c.DryRun, effects, change)
}

// splitProblems formats a multi-line validation error so that each problem is printed on its own line.
func splitProblems(err error) error {
	if client.CodeOf(err) != client.CodeInvalid {
		return err
	}
	_, message := command.CodeOf(err)
	problems := strings.Split(message, "\n")
	if len(problems) == 1 {
		return err
	}
	if strings.HasPrefix(problems[1], " ") { // indented lines continue a single problem
		return command.WithHint(errs.New(errs.Invalid, "%s", problems[0]), problems[1:]...)
	}
	return command.WithHint(errs.New(errs.Invalid, "nothing was applied; found %d problems:", len(problems)), problems...)
}

// readResourceFiles reads the files, directories and standard input named on the command line.
func readResourceFiles(a *command.App, names []string) (texts []client.Declarations, err error) {
	for _, name := range names {
		if name == "-" {
			text, err := io.ReadAll(a.In)
			if err != nil {
				return nil, err
			}
			texts = append(texts, client.Declarations{Name: command.StandardInput, Text: text})
			continue
		}
		files, err := filesIn(name)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			text, err := command.ReadFile(file)
			if err != nil {
				return nil, err
			}
			texts = append(texts, client.Declarations{Name: file, Text: text})
		}
	}
	return texts, nil
}

// filesIn returns the resource files in a directory, sorted by name. If name is not a directory, it returns just name.
func filesIn(name string) ([]string, error) {
	entries, err := os.ReadDir(name)
	if err != nil {
		return []string{name}, nil // not a directory; opening it reports any error
	}
	var files []string
	for _, e := range entries {
		switch strings.ToLower(filepath.Ext(e.Name())) {
		case ".yaml", ".yml", ".json":
			if !e.IsDir() && !strings.HasPrefix(e.Name(), ".") {
				files = append(files, filepath.Join(name, e.Name()))
			}
		}
	}
	if len(files) == 0 {
		return nil, errs.New(errs.NotFound, "no .yaml, .yml or .json files found in directory %s", name).With("file", name)
	}
	return files, nil
}

// applyJSON is the JSON output of the commands that change resources.
type applyJSON struct {
	DryRun  bool                    `json:"dry_run,omitempty"`
	Change  uint64                  `json:"change"`
	Effects []client.ResourceEffect `json:"effects"`
}

// printEffects prints the effect of a change on each resource. change is the number of the latest change.
func printEffects(a *command.App, o command.OutputFlag, dry bool, effects []client.ResourceEffect, change uint64) error {
	if o.JSON() {
		return a.PrintJSON(applyJSON{dry, change, effects})
	}
	t := display.NewTable(a.Out, o.Width(a.Env), display.Column{Title: "kind"}, display.Column{Title: "name", Min: 12}, display.Column{Title: "action"}, display.Column{Title: "details"})
	for _, e := range effects {
		if err := t.Row(e.Kind, e.Name, e.Action, effectText(e)); err != nil {
			return err
		}
		for _, d := range e.Differences {
			if err := t.Row("", "", "", differenceText(d)); err != nil {
				return err
			}
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, e := range effects {
		printNotes(a, e.Kind, e.Name, e.Notes)
	}
	if dry {
		a.Note("dry run: nothing was changed; the latest resource version is %d", change)
	} else {
		a.Note("the latest resource version is %d", change)
	}
	return nil
}

// printNotes prints notes about a resource.
func printNotes(a *command.App, kind, name string, notes []string) {
	for _, note := range notes {
		a.Note("%s %s: %s", kind, name, note)
	}
}

func effectText(e client.ResourceEffect) string {
	switch {
	case e.Kind == "source" && e.Events > 0:
		return "up to " + display.Count(e.Events, "event") + " to read"
	case e.Kind == "subscription" && e.Action == "created" || e.Events > 0:
		return "up to " + display.Count(e.Events, "event") + " to deliver"
	}
	return ""
}

// unescapeHTML restores the operators that encoding/json escapes, as in "total \u003e 0". The first pair skips an escaped
// backslash, which can also be followed by u003e.
var unescapeHTML = strings.NewReplacer(`\\`, `\\`, `\u003c`, "<", `\u003e`, ">", `\u0026`, "&")

func differenceText(d client.Difference) string {
	was, now := unescapeHTML.Replace(string(d.Was)), unescapeHTML.Replace(string(d.Now))
	switch {
	case d.Was == nil:
		return "+ " + d.Field + ": " + now
	case d.Now == nil:
		return "- " + d.Field + ": " + was
	case bytes.Equal(d.Was, d.Now):
		return "~ " + d.Field + ": " + now + " (password changed)"
	}
	return "~ " + d.Field + ": " + was + " → " + now
}

// Run executes the command.
func (c *HistoryCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	versions, err := server.ResourceVersions(a.Ctx, c.Kind, c.Name)
	if err != nil {
		return err
	}
	l := command.NewListing(a, c.OutputFlag, 0, "versions", display.Column{Title: "version", Right: true}, display.Column{Title: "applied"}, display.Column{Title: "by"}, display.Column{Title: "changes"})
	for _, v := range versions {
		var what []string
		for _, d := range v.Differences {
			what = append(what, differenceText(d))
		}
		if more, err := l.Add(v, display.Number(v.Change), display.TimeText(v.Time), v.Actor, strings.Join(what, "; ")); !more || err != nil {
			return err
		}
	}
	return l.End("", "no versions found")
}

// Run executes the command.
func (c *RollbackCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	if !c.DryRun && c.mayAsk(a, c.OutputFlag) && c.Kind == resource.KindTopic {
		preview, _, err := server.RollbackResource(a.Ctx, c.Kind, c.Name, c.Change, applyOptions(true, false, c.Expect)...)
		if err != nil {
			return err
		}
		if err := confirmEntityExpiry(a, preview); err != nil {
			return err
		}
	}
	effect, change, err := server.RollbackResource(a.Ctx, c.Kind, c.Name, c.Change, applyOptions(c.DryRun, false, c.Expect)...)
	if err != nil {
		return err
	}
	return printEffects(a, c.OutputFlag, c.DryRun, []client.ResourceEffect{effect}, change)
}

// Run executes the command.
func (c *DeleteCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	var lost []string
	if c.Kind == resource.KindAccess {
		rules, _, _ := server.Resources(a.Ctx, c.Kind) // a failure only suppresses the notes
		lost = lostPermissions(rules, c.Name)
	}
	plan, err := server.PlanResourceDeletion(a.Ctx, c.Kind, c.Name)
	if c.DryRun {
		if err != nil {
			return err
		}
		printNotes(a, c.Kind, c.Name, append(plan.Notes, lost...))
		return c.finishDryRun(a, plan)
	}
	if client.CodeOf(err) == client.CodeUnavailable && !c.Force {
		return err // the deletion would wait for the timeout again
	}
	// Any other failure of the plan only suppresses the warnings. The deletion reports its own.
	isRoutine := func(note string) bool { return !strings.HasPrefix(note, resource.DeletionWarning) }
	printNotes(a, c.Kind, c.Name, slices.DeleteFunc(plan.Notes, isRoutine))
	if err := server.DeleteResource(a.Ctx, c.Kind, c.Name, applyOptions(false, c.Force, c.Expect)...); err != nil {
		return err
	}
	a.Note("deleted %s %s", c.Kind, c.Name)
	printNotes(a, c.Kind, c.Name, lost)
	if c.Kind == "source" && !c.Force {
		a.Note("the source's events are kept; anything that it created upstream was dropped")
	}
	return nil
}

// finishDryRun returns an error if the planned deletion would fail.
func (c *DeleteCmd) finishDryRun(a *command.App, plan client.DeletionPlan) error {
	if c.Expect != nil && *c.Expect != plan.Change {
		return errs.New(errs.Conflict, "resources were modified (version %d, expected %d); review them and retry",
			plan.Change, *c.Expect)
	}
	forced := c.Force && c.Kind != resource.KindTopic
	if len(plan.Obstacles) > 0 && !forced {
		return errs.New(errs.Invalid, "the deletion would fail: %s", strings.Join(plan.Obstacles, "; "))
	}
	a.Note("dry run: nothing was deleted; the latest resource version is %d", plan.Change)
	return nil
}
