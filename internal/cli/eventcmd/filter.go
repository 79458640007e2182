package eventcmd

import (
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// filterFlags holds the flags that select events.
type filterFlags struct {
	Type      []string    `name:"type" sep:"none" placeholder:"TYPE" help:"Select events of this type. Repeatable; also accepts a comma-separated list."`
	Tag       []string    `name:"tag" sep:"none" placeholder:"TAG" help:"Select events with this tag. If repeated, events must have all of the tags."`
	Query     []queryItem `name:"query" sep:"none" placeholder:"type=TYPE,tag=TAG" help:"Select events that have one of the listed types, if any, and all of the listed tags; * selects all events. Escape a comma or backslash in a value with a backslash. If repeated, events must match any of the queries."`
	KeyPrefix string      `name:"key-prefix" placeholder:"PREFIX" help:"Select events whose key starts with this prefix."`
	Where     string      `name:"where" placeholder:"CEL" help:"Select events that match this CEL expression, for example data.total > 100. Available fields: id, type, topic, key, revision, offset, source, time, recorded, content_type, schema_version, tags, metadata, caller and data."`
	Schema    string      `name:"schema" enum:"stored,latest" default:"stored" placeholder:"stored|latest" help:"Return events as they were written (stored), or converted to the latest schema version by the schema's migrations (latest). --where is evaluated on the same form (default stored)."`
}

// applyTo returns o with the filter applied.
func (f *filterFlags) applyTo(o client.ReadOptions) client.ReadOptions {
	o.Types, o.Tags, o.KeyPrefix, o.Where = typesOf(f.Type), f.Tag, f.KeyPrefix, f.Where
	o.Query = queryOf(f.Query)
	o.Latest = f.Schema == "latest"
	return o
}

// noteUnmigrated reports how many events of a read could not be upcast to the latest schema version.
func noteUnmigrated(a *command.App, events *client.Reader) {
	if n, first := events.Unmigrated(); n > 0 {
		a.Note("could not migrate %s, returned as stored; first error: %s", display.Count(n, "event"), first)
	}
}

// typesOf expands the values of --type. Type names may contain commas, so "A,B" selects the types A, B and "A,B".
func typesOf(values []string) (types []string) {
	longest := limits.Default().TypeBytes
	for _, value := range values {
		parts := kong.SplitEscaped(value, ',')
		if len(parts) > 1 && len(value) <= longest {
			types = append(types, value)
		}
		types = append(types, parts...)
	}
	slices.Sort(types)
	return slices.Compact(types)
}

// String returns the filter as command-line flags, or "" if there is no filter.
func (f *filterFlags) String() string {
	var words []string
	for _, flag := range []struct {
		name   string
		values []string
	}{{"--type", f.Type}, {"--tag", f.Tag}, {"--key-prefix", []string{f.KeyPrefix}}, {"--where", []string{f.Where}}} {
		for _, value := range flag.values {
			if value != "" {
				words = append(words, display.FlagWord(flag.name, value))
			}
		}
	}
	for _, q := range f.Query {
		words = append(words, display.FlagWord("--query", q.text))
	}
	return strings.Join(words, " ")
}
