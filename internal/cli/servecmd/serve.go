package servecmd

import (
	"cmp"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"unicode"
	"unicode/utf8"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/cli/backupcmd"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/server/console"
)

// ServeCmd is "gesta serve".
type ServeCmd struct {
	Config string `name:"config" env:"GESTA_CONFIG" placeholder:"FILE" help:"YAML configuration file. Environment variables and flags take precedence over it."`

	kong.Plugins // one flag for each server setting

	// DerivedSecrets supplies the secrets that a compatibility mode defines; see redact.Store.
	DerivedSecrets func(name string) (value string, defined bool, err error) `kong:"-"`
	nodeOptions    []node.Option
	sources        node.Sources // set by Load
}

// SetNodeOptions sets options that take precedence over those that the command passes to the node.
func (c *ServeCmd) SetNodeOptions(options []node.Option) { c.nodeOptions = options }

// Help returns the detailed help for gesta serve.
func (ServeCmd) Help() string {
	return `Each setting can be set in the configuration file (tls.cert), in an environment variable (GESTA_TLS_CERT), or with a flag (--tls-cert).
On Ctrl-C or SIGTERM, the server shuts down gracefully, waiting up to --drain-timeout for in-flight requests. A second signal stops it
immediately.`
}

// SettingFlags builds a struct with one flag for each server setting, using the names, defaults and help from package
// node. The help shows the values in defaults, which is keyed by setting name, instead of the built-in defaults.
func SettingFlags(defaults map[string]string) kong.Plugins {
	settings := node.Fields()
	fields := make([]reflect.StructField, len(settings))
	for i, s := range settings {
		s.Default = cmp.Or(defaults[s.Name], s.Default)
		fields[i] = flagField(i, s)
	}
	return kong.Plugins{reflect.New(reflect.StructOf(fields)).Interface()}
}

// flagField returns the struct field for a setting. It has a pointer type, to distinguish an omitted flag from an empty
// one.
func flagField(i int, s node.Field) reflect.StructField {
	kind := reflect.TypeFor[*string]()
	if s.Kind == node.Bool {
		kind = reflect.TypeFor[*bool]()
	}
	tag := `name:"` + s.Flag() + `" help:"` + tagText(sentence(s.Help+valuesText(s)+defaultText(s))) + `" placeholder:"` + tagText(strings.ToUpper(string(s.Kind))) + `"`
	if strings.HasPrefix(s.Name, "limits.") {
		tag += ` group:"limits"`
	}
	return reflect.StructField{Name: "F" + display.Number(uint64(i)), Type: kind, Tag: reflect.StructTag(tag)}
}

// sentence capitalizes s and adds a final period.
func sentence(s string) string {
	s = strings.TrimPrefix(s, "limit: ")
	first, size := utf8.DecodeRuneInString(s)
	return string(unicode.ToUpper(first)) + s[size:] + "."
}

// valuesText lists the allowed values of a text setting, which its placeholder does not show.
func valuesText(s node.Field) string {
	if s.Kind != node.Text || s.Range == "" {
		return ""
	}
	return ". Allowed values: " + s.Range
}

// defaultText describes a setting's default, unless it is empty or false.
func defaultText(s node.Field) string {
	if s.Default == "" || s.Kind == node.Bool && s.Default != "true" {
		return ""
	}
	return " (default " + s.Default + ")"
}

// tagText escapes s for a struct tag, and prevents kong from interpolating variables in it.
func tagText(s string) string {
	return strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", "$$").Replace(s)
}

// ExplicitFlags returns the settings that were given on the command line.
func (c *ServeCmd) ExplicitFlags() map[string]string {
	flags := map[string]string{}
	v := reflect.ValueOf(c.Plugins[0]).Elem()
	for i, s := range node.Fields() {
		switch p := v.Field(i).Interface().(type) {
		case *string:
			if p != nil {
				flags[s.Flag()] = *p
			}
		case *bool:
			if p != nil && *p {
				flags[s.Flag()] = "true"
			} else if p != nil {
				flags[s.Flag()] = "false"
			}
		}
	}
	return flags
}

// Run executes the command.
func (c *ServeCmd) Run(a *command.App) error {
	config, err := c.Load(a, nil)
	if err != nil {
		return err
	}
	return c.Serve(a, config, config.NewLogger(a.Err), bannerOptions(a, &config)...)
}

// Load loads the server configuration. defaults overrides the built-in defaults.
func (c *ServeCmd) Load(a *command.App, defaults map[string]string) (node.Config, error) {
	return c.LoadWithDataDir(a, defaults, "")
}

// LoadWithDataDir is like load, but takes the data directory from another product's environment variable. If dir is not
// empty, it takes precedence over GESTA_DATA, which a container image may have set.
func (c *ServeCmd) LoadWithDataDir(a *command.App, defaults map[string]string, dir string) (node.Config, error) {
	env := a.Environ
	if dir != "" {
		defaults["data"] = dir
		env = slices.DeleteFunc(slices.Clone(env), func(pair string) bool { return strings.HasPrefix(pair, "GESTA_DATA=") })
	}
	c.sources = node.Sources{Defaults: defaults, File: c.Config, Env: env, Flags: c.ExplicitFlags()}
	return node.LoadConfig(c.sources)
}

// Serve runs a server until the command is interrupted.
func (c *ServeCmd) Serve(a *command.App, config node.Config, log *slog.Logger, extra ...node.Option) error {
	signal.Ignore(syscall.SIGPIPE) // keep running if the log's reader goes away
	opts := append(c.options(a, config, log), extra...)
	return node.Run(a.Ctx, config, append(opts, c.nodeOptions...)...)
}

// options returns the node options that every server has.
func (c *ServeCmd) options(a *command.App, config node.Config, log *slog.Logger) []node.Option {
	dir := cmp.Or(config.SQLite, filepath.Join(config.Data, "sqlite"))
	secrets := redact.Store{Dir: config.Secrets, Env: os.LookupEnv, Derived: c.DerivedSecrets}
	opts := append(Connectors(secrets, dir), node.WithConsole(console.Files()), node.WithVersion(a.Version), node.WithLogger(log))
	return append(opts, node.WithConfigSources(c.sources))
}

// Connectors returns the options that add all sinks, sources and backup stores to a node. SQLite sinks store their files
// in dir.
func Connectors(secrets redact.Store, dir string) []node.Option {
	keys := secrets
	keys.Verbatim = true
	logins := login.NewRegistry()
	return append(sinkOptions(secrets, logins, dir), node.WithSources(sourceConnectors(secrets)),
		backedTopicsOption(secrets, logins), backupcmd.S3Option(secrets), node.WithSecrets(keys.Get), node.WithLogins(logins))
}
