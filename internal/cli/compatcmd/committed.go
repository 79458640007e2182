package compatcmd

import (
	"os"
	"slices"

	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/servecmd"
	"github.com/gesta-db/gesta/internal/compat/committed"
	"github.com/gesta-db/gesta/internal/compat/committed/jq"
	"github.com/gesta-db/gesta/internal/node"
)

type committedCmd struct {
	Command []string `arg:"" optional:"" name:"command" help:"The Committed command: node (the default) starts the server, and healthcheck exits with 0 if it is ready."`
	Version bool     `name:"version" help:"Print the version as GET /version does, and exit."`

	ModeBinding
	servecmd.ServeCmd
}

// Help returns the detailed help for gesta as committed.
func (committedCmd) Help() string {
	return `Reads the COMMITTED_ environment variables and serves Committed's HTTP API, so existing clients and documents work unchanged.
All "gesta serve" settings are also available. See docs/migration/committed.md.`
}

// committedReplacements maps the other commands of Committed to their replacements.
var committedReplacements = map[string]string{"member": "gesta cluster", "backup": "gesta backup", "restore": "gesta backup restore", "wal": "gesta check"}

// jqWorkerCommand is the command with which a node starts the processes that run jq programs.
const jqWorkerCommand = "jq-worker"

// Run runs one of Committed's commands.
func (c *committedCmd) Run(a *command.App) error {
	if c.Version {
		return a.PrintJSON(committed.VersionOf(a.Version))
	}
	if slices.Equal(c.Command, []string{jqWorkerCommand}) {
		return jq.Serve(a.In, a.Out)
	}
	s, err := committed.ParseSettings(a.Environ)
	if err == nil {
		err = c.Rebind(&s.Addr)
	}
	switch command := append(c.Command, "node")[0]; {
	case committedReplacements[command] != "":
		return errs.New(errs.Unsupported, "the Committed command %s is not supported; use `%s` instead", command, committedReplacements[command])
	case len(c.Command) > 1 || command != "node" && command != "healthcheck":
		return errs.New(errs.Invalid, "unexpected argument %.80q; the commands are node and healthcheck", c.Command[len(c.Command)-1])
	case err != nil:
		return err
	case command == "healthcheck":
		return committed.Healthcheck(a.Ctx, s)
	}
	return c.runNode(a, s)
}

// runNode starts a server that replaces Committed. Explicit Gesta settings override the defaults derived from the
// Committed environment variables.
func (c *committedCmd) runNode(a *command.App, s *committed.Settings) error {
	config, err := c.LoadWithDataDir(a, s.Node, s.Data)
	if err == nil {
		err = committed.CheckDataDir(config.Data)
	}
	if err != nil {
		return err
	}
	log := config.NewLogger(a.Err)
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	server, err := committed.New(committed.Options{
		Settings: s, Version: committed.VersionOf(a.Version), Logger: log, Env: os.LookupEnv, JQWorker: []string{binary, "as", "committed", jqWorkerCommand},
	})
	if err != nil {
		return err
	}
	if len(s.Ignored) > 0 {
		log.Warn("these Committed environment variables have no effect", "variables", s.Ignored)
	}
	if s.CertFile == "" && s.Token != "" && !authn.IsLoopback(s.Addr) {
		log.Warn("serving Committed clients without TLS; anyone who can observe the traffic can read the token and the data", "addr", s.Addr)
	} else if s.CertFile == "" {
		LogPlaintext(log, "Committed", s.Addr)
	} else if s.Token == "" && s.ClientCAFile == "" && !authn.IsLoopback(s.Addr) {
		log.Warn("serving Committed clients without authentication; set COMMITTED_API_TOKEN, or restrict the port with --bind or a firewall", "addr", s.Addr)
	}
	c.DerivedSecrets = server.Secret
	newServer := func(p *node.Components) node.Server {
		server.Anonymous, server.CheckHost, server.Memory = p.Caller, p.CheckHost, p.Memory.Requests
		server.AwaitStreamed = p.AwaitStreamed
		return server
	}
	api := node.ExtraServer{Name: "committed", Setting: "COMMITTED_API_ADDR", Addr: s.Addr, New: newServer}
	options := []node.Option{node.WithMigrations(server.Migrations), node.WithServer(api)}
	if s.SafeMode {
		log.Warn("COMMITTED_SAFE_MODE is set, so this node runs no ingestables, syncables or scrubs")
		options = append(options, node.WithIdleConnectors())
	}
	return c.Serve(a, config, log, options...)
}

// CommittedDefaults returns the settings whose defaults differ from those of gesta serve.
func CommittedDefaults() map[string]string {
	s, _ := committed.ParseSettings(nil) // the defaults are valid
	return s.Node
}
