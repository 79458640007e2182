package cli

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

	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/redact"
)

type serveCmd struct {
	Config string `name:"config" env:"GESTA_CONFIG" placeholder:"FILE" help:"YAML configuration file. Environment variables and flags take precedence over it."`

	kong.Plugins // a flag for each setting of the node
}

// Help is the long form of gesta serve --help.
func (serveCmd) Help() string {
	return `Each setting can be set in the configuration file, in an environment variable (GESTA_ followed by its uppercase name), or with a flag.
On Ctrl-C or SIGTERM, the server shuts down gracefully, waiting up to --drain-timeout for in-flight requests. A second signal stops it
immediately.`
}

// serveFlags makes a struct with one field for each setting of the node, which knows their names, defaults and help.
func serveFlags() kong.Plugins {
	settings := node.AcceptedFields()
	fields := make([]reflect.StructField, len(settings))
	for i, s := range settings {
		fields[i] = flagField(i, s)
	}
	return kong.Plugins{reflect.New(reflect.StructOf(fields)).Interface()}
}

// flagField is a pointer, so that what was not given is told apart from what was given empty.
func flagField(i int, s node.Field) reflect.StructField {
	kind := reflect.TypeFor[*string]()
	if s.Kind == node.Bool {
		kind = reflect.TypeFor[*bool]()
	}
	tag := `name:"` + s.Flag() + `" help:"` + tagText(sentence(s.Help+defaultText(s))) + `" placeholder:"` + tagText(strings.ToUpper(string(s.Kind))) + `"`
	if strings.HasPrefix(s.Name, "limits.") {
		tag += ` group:"limits"`
	}
	if s.IsAlias() {
		tag += ` hidden:""`
	}
	return reflect.StructField{Name: "F" + number(uint64(i)), Type: kind, Tag: reflect.StructTag(tag)}
}

// sentence begins with a capital and ends with a full stop.
func sentence(s string) string {
	s = strings.TrimPrefix(s, "limit: ")
	first, size := utf8.DecodeRuneInString(s)
	return string(unicode.ToUpper(first)) + s[size:] + "."
}

func defaultText(s node.Field) string {
	if s.Default == "" || s.Kind == node.Bool {
		return ""
	}
	return " (default " + s.Default + ")"
}

// tagText quotes text for a struct tag, and keeps it from being taken for a variable.
func tagText(s string) string {
	return strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", "$$").Replace(s)
}

// given are the flags that stand on the command line.
func (c *serveCmd) given() map[string]string {
	flags := map[string]string{}
	v := reflect.ValueOf(c.Plugins[0]).Elem()
	for i, s := range node.AcceptedFields() {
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

func (c *serveCmd) Run(a *app) error {
	config, err := c.load(a, nil)
	if err != nil {
		return err
	}
	return a.serve(config, config.NewLogger(a.Err), a.greeting(&config)...)
}

// load reads the settings; defaults hold in the place of the usual ones.
func (c *serveCmd) load(a *app, defaults map[string]string) (node.Config, error) {
	return c.loadIn(a, defaults, "")
}

// loadIn is load where another product's variable says which folder has the data: an image's GESTA_DATA counts for less. Empty: none does.
func (c *serveCmd) loadIn(a *app, defaults map[string]string, folder string) (node.Config, error) {
	env := a.Environ
	if folder != "" {
		defaults["data"] = folder
		env = slices.DeleteFunc(slices.Clone(env), func(pair string) bool { return strings.HasPrefix(pair, "GESTA_DATA=") })
	}
	return node.LoadConfig(node.Sources{Defaults: defaults, File: c.Config, Env: env, Flags: c.given()})
}

// serve runs a server until the command is asked to end.
func (a *app) serve(config node.Config, log *slog.Logger, more ...node.Option) error {
	signal.Ignore(syscall.SIGPIPE) // a server outlives whoever reads its log
	folder := cmp.Or(config.SQLite, filepath.Join(config.Data, "sqlite"))
	secrets := redact.Store{Folder: config.Secrets, Env: os.LookupEnv}
	with := append(withReceivers(secrets, folder),
		node.WithVersion(a.Version), node.WithLogger(log), node.WithOrigins(origins(secrets)), withTruths(secrets))
	with = append(with, more...)
	return node.Run(a.ctx, config, append(with, a.Node...)...)
}
