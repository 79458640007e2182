package cli

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/signal"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"unicode/utf8"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/accesscmd"
	"github.com/gesta-db/gesta/internal/cli/backupcmd"
	"github.com/gesta-db/gesta/internal/cli/benchcmd"
	"github.com/gesta-db/gesta/internal/cli/clustercmd"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/compatcmd"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/cli/entitycmd"
	"github.com/gesta-db/gesta/internal/cli/eventcmd"
	"github.com/gesta-db/gesta/internal/cli/importcmd"
	"github.com/gesta-db/gesta/internal/cli/initcmd"
	"github.com/gesta-db/gesta/internal/cli/resourcecmd"
	"github.com/gesta-db/gesta/internal/cli/servecmd"
	"github.com/gesta-db/gesta/internal/cli/sqlcmd"
	"github.com/gesta-db/gesta/internal/node"
)

// commands is the root of the command-line grammar. The help, the reference and usage errors list the commands in this
// order, which starts with what an application developer uses most.
type commands struct {
	Init   initcmd.InitCmd      `cmd:"" name:"init" group:"everyday" help:"Create a project in Python, TypeScript, Java or Go."`
	Dev    servecmd.DevCmd      `cmd:"" name:"dev" group:"everyday" help:"Run your application with a development node, or run a local cluster for failover testing."`
	Serve  servecmd.ServeCmd    `cmd:"" name:"serve" group:"everyday" help:"Start a Gesta server."`
	Demo   servecmd.DemoCmd     `cmd:"" name:"demo" group:"everyday" help:"Run a guided demo on a temporary server with a sample data set."`
	Status clustercmd.StatusCmd `cmd:"" name:"status" group:"everyday" help:"Show the status of a server and its shards, and the cluster's problems."`
	Send   entitycmd.SendCmd    `cmd:"" name:"send" group:"everyday" help:"Send a command to an entity (aggregate)."`
	State  entitycmd.StateCmd   `cmd:"" name:"state" group:"everyday" help:"Show an entity's current state, or its state at a past revision or time."`
	SQL    sqlcmd.SQLCmd        `cmd:"" name:"sql" group:"everyday" help:"Query views and events with SQL, or start a SQL shell."`
	Append eventcmd.AppendCmd   `cmd:"" name:"append" group:"everyday" help:"Append an event to a stream, with optional optimistic concurrency control."`
	Read   eventcmd.ReadCmd     `cmd:"" name:"read" group:"everyday" help:"Read, filter or follow the events of a stream, topic or shard."`
	Apply  resourcecmd.ApplyCmd `cmd:"" name:"apply" group:"everyday" help:"Create or update resources from YAML: topics, retention policies, CDC sources and more."`

	Entities entitycmd.EntitiesCmd `cmd:"" name:"entities" group:"entities" help:"List entity kinds and their handlers, verify snapshots, and rehearse a deployment."`
	Transact entitycmd.TransactCmd `cmd:"" name:"transact" group:"entities" help:"Send commands to several entities as one atomic transaction."`
	Timers   entitycmd.TimersCmd   `cmd:"" name:"timers" group:"entities" help:"List, fire, cancel and pause the durable timers of entities."`
	Actions  entitycmd.ActionsCmd  `cmd:"" name:"actions" group:"entities" help:"List and abandon undelivered commands between entities."`
	Views    sqlcmd.ViewsCmd       `cmd:"" name:"views" group:"entities" help:"Monitor and rebuild views: the tables that SQL queries read."`
	Unique   resourcecmd.UniqueCmd `cmd:"" name:"unique" group:"entities" help:"Monitor unique constraints on the states of entities."`
	Conform  entitycmd.ConformCmd  `cmd:"" name:"conform" group:"entities" help:"Run the protocol conformance tests against a command handler or a client library."`

	Topics        eventcmd.TopicsCmd           `cmd:"" name:"topics" group:"events" help:"Manage topics, and show their retention and compaction status."`
	Streams       eventcmd.StreamsCmd          `cmd:"" name:"streams" group:"events" help:"List and delete streams."`
	Subscriptions resourcecmd.SubscriptionsCmd `cmd:"" name:"subscriptions" group:"events" help:"Monitor and control subscriptions: projections, webhooks, consumer groups, dead letters."`
	Sources       resourcecmd.SourcesCmd       `cmd:"" name:"sources" group:"events" help:"Monitor and control sources: change data capture (CDC), Kafka ingestion, derived topics."`
	Cursors       eventcmd.CursorsCmd          `cmd:"" name:"cursors" group:"events" help:"Manage cursors: named read positions stored on the server."`
	Schemas       resourcecmd.SchemasCmd       `cmd:"" name:"schemas" group:"events" help:"Inspect the schema registry, validate stored events, and generate schemas."`
	Erase         eventcmd.EraseCmd            `cmd:"" name:"erase" group:"events" help:"Permanently erase streams or events from all replicas (GDPR erasure)."`
	Erasures      eventcmd.ErasuresCmd         `cmd:"" name:"erasures" group:"events" help:"Show the progress of erasures, and where copies of the erased data may remain."`

	Get      resourcecmd.GetCmd      `cmd:"" name:"get" group:"resources" help:"List resources, or print one as YAML."`
	History  resourcecmd.HistoryCmd  `cmd:"" name:"history" group:"resources" help:"List the versions of a resource, such as a view or a subscription."`
	Rollback resourcecmd.RollbackCmd `cmd:"" name:"rollback" group:"resources" help:"Restore an earlier version of a resource, such as a constraint or a subscription."`
	Delete   resourcecmd.DeleteCmd   `cmd:"" name:"delete" group:"resources" help:"Delete a resource."`
	Schema   resourcecmd.SchemaCmd   `cmd:"" name:"schema" group:"resources" help:"Print the JSON Schema of resource files, for editor validation and completion."`

	Login  accesscmd.LoginCmd  `cmd:"" name:"login" group:"access" help:"Save an authentication token for a server."`
	Whoami accesscmd.WhoamiCmd `cmd:"" name:"whoami" group:"access" help:"Show your identity and permissions on a server."`
	Access accesscmd.AccessCmd `cmd:"" name:"access" group:"access" help:"Manage access control (RBAC): enable enforcement, check permissions, block subjects."`
	Tokens accesscmd.TokensCmd `cmd:"" name:"tokens" group:"access" help:"Create, list and revoke authentication tokens."`

	Cluster clustercmd.ClusterCmd `cmd:"" name:"cluster" group:"cluster" help:"Show cluster health, manage nodes, and transfer leadership."`
	Shards  clustercmd.ShardsCmd  `cmd:"" name:"shards" group:"cluster" help:"List, add, move and replicate shards."`
	Bench   benchcmd.BenchCmd     `cmd:"" name:"bench" group:"cluster" help:"Benchmark a server or a disk."`

	Version    versionCmd    `cmd:"" name:"version" group:"other" help:"Print the version of this binary."`
	Completion completionCmd `cmd:"" name:"completion" group:"other" help:"Generate a shell completion script."`
	Man        manCmd        `cmd:"" name:"man" group:"other" help:"Generate man pages."`

	Import          importcmd.ImportCmd          `cmd:"" name:"import" group:"migration" help:"Import events or entities from a file of CloudEvents, plain JSON, CSV or TSV."`
	Export          eventcmd.ExportCmd           `cmd:"" name:"export" group:"migration" help:"Export a topic as CloudEvents (NDJSON), for a logical backup or a migration."`
	As              compatcmd.AsCmd              `cmd:"" name:"as" group:"migration" help:"Start a server with the protocol and settings of Chief of State, Goethe, BKES or Committed."`
	ImportJournal   compatcmd.ImportJournalCmd   `cmd:"" name:"import-journal" group:"migration" help:"Migrate a Chief of State journal from PostgreSQL."`
	ImportCommitted compatcmd.ImportCommittedCmd `cmd:"" name:"import-committed" group:"migration" help:"Migrate the documents and proposals of a running Committed server."`

	Backup  backupcmd.BackupCmd  `cmd:"" name:"backup" group:"recovery" help:"Monitor, verify and restore continuous backups (point-in-time recovery)."`
	Check   backupcmd.CheckCmd   `cmd:"" name:"check" group:"recovery" help:"Check a data directory or backup for corruption (offline)."`
	Recover backupcmd.RecoverCmd `cmd:"" name:"recover" group:"recovery" help:"Force a new single-node cluster after quorum loss, or to restore a backup."`
}

// description is the introduction of gesta --help.
const description = `Gesta is an event-sourcing database in a single binary.

Run "gesta init" to create a project, "gesta dev" to run it, "gesta serve" to start a server, or "gesta demo" for a guided tour.`

// groups maps command groups to their headings in the help.
var groups = kong.Groups{
	"everyday":  "Everyday use:",
	"entities":  "Entities and views:",
	"events":    "Events:",
	"resources": "Resources:",
	"access":    "Access control:",
	"cluster":   "Cluster:",
	"other":     "Utilities:",
	"migration": "Import and migration:",
	"recovery":  "Backup and recovery:",
	"limits":    "Limits:",
}

// groupSubcommands lists subcommands under "Commands:". They would otherwise inherit their parent's heading.
func groupSubcommands(k *kong.Kong) error {
	for _, parent := range k.Model.Children {
		for _, child := range parent.Children {
			child.Group = &kong.Group{Key: "commands", Title: "Commands:"}
		}
	}
	return nil
}

// exitPanic carries an exit code out of the parser as a panic value. The parser would otherwise exit the process.
type exitPanic int

// Main runs one command line and returns the exit code. The first SIGINT or SIGTERM cancels the command, and a second
// one terminates the process.
func Main(args []string, w Environment) int {
	ctx, release := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer release()
	context.AfterFunc(ctx, release)
	return Run(ctx, args, w)
}

// Run is like Main, but cancels the command when ctx is done instead of on a signal.
func Run(ctx context.Context, args []string, w Environment) (code int) {
	a := &command.App{Env: w.Env, Ctx: ctx}
	defer func() {
		if e, ok := recover().(exitPanic); ok {
			code = int(e)
		}
	}()
	if err := dispatch(a, args, w.Node); err != nil {
		return a.Fail(err)
	}
	return 0
}

// newGrammar returns the whole command tree.
func newGrammar() *commands {
	var grammar commands
	addSettings(&grammar.Serve)
	addSettings(&grammar.As)
	return &grammar
}

// addSettings adds the server settings to a top-level command, if it starts a server.
func addSettings(command any) {
	switch c := command.(type) {
	case *servecmd.ServeCmd:
		c.Plugins = servecmd.SettingFlags(nil)
	case *compatcmd.AsCmd:
		c.ChiefOfState.Plugins = servecmd.SettingFlags(compatcmd.ChiefOfStateDefaults())
		c.Goethe.Plugins = servecmd.SettingFlags(compatcmd.GoetheDefaults())
		c.BKES.Plugins = servecmd.SettingFlags(compatcmd.BKESDefaults())
		c.Committed.Plugins = servecmd.SettingFlags(compatcmd.CommittedDefaults())
	}
}

// grammarOf returns a command tree with only the named top-level command, or the whole tree if there is no such
// command. Building the parser for the whole tree takes longer than most commands do.
func grammarOf(name string) any {
	for f := range reflect.TypeFor[commands]().Fields() {
		if f.Tag.Get("name") != name {
			continue
		}
		grammar := reflect.New(reflect.StructOf([]reflect.StructField{{Name: f.Name, Type: f.Type, Tag: f.Tag}}))
		addSettings(grammar.Elem().Field(0).Addr().Interface())
		return grammar.Interface()
	}
	return newGrammar()
}

// newParser returns the parser for all commands.
func newParser(a *command.App) (*kong.Kong, error) { return newParserFor(a, "") }

// newParserFor returns a parser for the command lines that start with the given argument.
func newParserFor(a *command.App, first string) (*kong.Kong, error) {
	return kong.New(grammarOf(first),
		kong.Name("gesta"), kong.Description(description), groups, durations, kong.Writers(a.Out, a.Err),
		kong.Exit(func(code int) { panic(exitPanic(code)) }), kong.PostBuild(groupSubcommands),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, WrapUpperBound: 120, NoExpandSubcommands: true}))
}

// dispatch parses a command line and runs the selected command. nodeOptions apply to a command that starts a server.
func dispatch(a *command.App, args []string, nodeOptions []node.Option) error {
	if len(args) == 0 {
		return showHelp(a)
	}
	if err := checkUTF8(args); err != nil {
		return err
	}
	args = joinRelativeTimes(rewriteConventionalArgs(args))
	parser, err := newParserFor(a, args[0])
	if err != nil {
		return err
	}
	parsed, err := parse(parser, args)
	if err != nil {
		return usageError(err)
	}
	if err := checkFlagValues(a, parsed); err != nil {
		return err
	}
	if server, ok := runnerOf(selected(parsed)).(serverRunner); ok {
		server.SetNodeOptions(nodeOptions)
	}
	return withEntityHints(runnerOf(selected(parsed)).Run(a), parsed)
}

// checkFlagValues rejects flags with an empty value, which usually comes from an unset shell variable. For example, an
// append with --id "" would be written again on every retry. Server settings may be empty. It also records which
// flags were given.
func checkFlagValues(a *command.App, parsed *kong.Context) error {
	serve := runsServer(parsed.Selected())
	for _, p := range parsed.Path {
		a.TimeoutGiven = a.TimeoutGiven || p.Flag != nil && p.Flag.Name == "timeout"
		a.AddrGiven = a.AddrGiven || p.Flag != nil && p.Flag.Name == "addr" && !p.Resolved
		if p.Flag != nil && !p.Resolved {
			a.GivenFlags = append(a.GivenFlags, p.Flag.Name)
		}
		if p.Flag == nil || serve && isSetting(p.Flag) || !isEmpty(p.Flag.Target) {
			continue
		}
		return command.WithHint(errs.New(errs.Invalid, "--%s must not be empty", p.Flag.Name).With("field", p.Flag.Name),
			"set a value or omit the flag; if the value comes from a shell variable, check that the variable is set")
	}
	return nil
}

// isEmpty reports whether a flag's value is an empty string, or a list that is empty or ends with an empty string.
func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.String:
		return v.Len() == 0
	case reflect.Slice:
		return v.Len() == 0 || isEmpty(v.Index(v.Len()-1))
	}
	return false
}

// checkUTF8 rejects arguments that are not valid UTF-8, which the parser would otherwise alter silently.
func checkUTF8(args []string) error {
	for _, arg := range args {
		if !utf8.ValidString(arg) {
			return command.WithHint(errs.New(errs.Invalid, "argument %s is not valid UTF-8", display.EscapeForTerminal(arg)), "pass binary data as @FILE, or as - for standard input")
		}
	}
	return nil
}

// rewriteConventionalArgs translates the conventional forms "gesta --version" and "gesta help COMMAND".
func rewriteConventionalArgs(args []string) []string {
	switch args[0] {
	case "--version":
		return append([]string{"version"}, args[1:]...)
	case "help":
		return append(slices.Clone(args[1:]), "--help")
	}
	return args
}

// joinRelativeTimes rewrites "--from -2h" and "--at -2h" with an equals sign, so that the parser accepts them. After
// any other flag, an argument that starts with a dash most likely means that the value was omitted.
func joinRelativeTimes(args []string) []string {
	var joined []string
	for i := 0; i < len(args); i++ {
		if args[i] == "--" {
			return append(joined, args[i:]...)
		}
		if (args[i] == "--from" || args[i] == "--at") && i+1 < len(args) && isRelativeTime(args[i+1]) {
			joined = append(joined, args[i]+"="+args[i+1])
			i++
			continue
		}
		joined = append(joined, args[i])
	}
	return joined
}

// isRelativeTime reports whether s starts like a relative time, such as -2h.
func isRelativeTime(s string) bool { return len(s) > 1 && s[0] == '-' && s[1] >= '0' && s[1] <= '9' }

// showHelp handles a command line without a command. It prints the help to standard error and exits with code 2.
func showHelp(a *command.App) error {
	parser, err := newParser(a)
	if err != nil {
		return err
	}
	var text bytes.Buffer
	parser.Stdout = &text
	func() {
		defer func() { _ = recover() }()
		_, _ = parse(parser, []string{"--help"})
	}()
	fmt.Fprintln(a.Err, strings.TrimRight(text.String(), "\n"))
	panic(exitPanic(2))
}
