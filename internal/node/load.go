package node

import (
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

// Sources is where settings come from, weakest first: the defaults, the file, the environment, the flags.
type Sources struct {
	// Defaults hold in the place of the usual ones, by name in the file: "log.level".
	Defaults map[string]string
	File     string            // path of a YAML file; empty: none
	Env      []string          // as os.Environ gives it
	Flags    map[string]string // by flag name without dashes: "drain-timeout"
}

// secretEnv begins the names of variables with secrets for other systems.
const secretEnv = "GESTA_SECRET_"

// otherEnv are names that begin with GESTA_ and are no settings of a server: they belong to the clients' commands.
var otherEnv = []string{"GESTA_ADDR", "GESTA_CONFIG", "GESTA_DEV_GRPC", "GESTA_DEV_HTTP", "GESTA_DEV_PEER", "GESTA_PROBES", "GESTA_TLS_CA", "GESTA_TOKEN"}

// LoadConfig merges the sources over the defaults and validates the result. Unknown keys, names and flags are refused; the
// error is invalid, says where (file and line, or the name), and what was perhaps meant.
func LoadConfig(s Sources) (Config, error) {
	c := DefaultConfig()
	for name, value := range s.Defaults {
		f, _ := FieldOf(name)
		if err := f.Set(&c, value); err != nil {
			return c, errs.New(errs.Invalid, "invalid default for %s: %w", name, err).With("field", name)
		}
	}
	if s.File != "" {
		if err := c.readFile(s.File); err != nil {
			return c, err
		}
	}
	if err := c.readEnv(s.Env); err != nil {
		return c, err
	}
	if err := c.readFlags(s.Flags); err != nil {
		return c, err
	}
	return c, c.Validate()
}

func (c *Config) readEnv(environ []string) error {
	byEnv, values := map[string]Field{}, map[string]string{}
	for _, f := range AcceptedFields() {
		byEnv[f.Env()] = f
	}
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		if !strings.HasPrefix(name, "GESTA_") || slices.Contains(otherEnv, name) || strings.HasPrefix(name, secretEnv) {
			continue
		}
		f, ok := byEnv[name]
		if !ok && serviceLink.MatchString(pair) {
			continue
		}
		if !ok {
			return errs.New(errs.Invalid, "unknown environment variable %s%s", name, didYouMean(name, envNames())).With("field", name)
		}
		if strings.Contains(value, " # ") && !isThere(value) {
			return errs.New(errs.Invalid, "environment variable %s: %q contains an inline comment, which would become part of the value; "+
				"move the comment to its own line", name, value).With("field", f.stableName())
		}
		values[name] = f.plain(value)
		if err := f.give(c, values[name]); err != nil {
			return errs.New(errs.Invalid, "environment variable %s: %w", name, err).With("field", f.stableName())
		}
	}
	return checkAliases(values, "", Field.Env)
}

// serviceLink matches what Kubernetes puts into each container for every service, and Docker for a linked container:
// GESTA_SERVICE_HOST, GESTA_PORT=tcp://… and so on for a service called gesta. GESTA_PORT=7070 is none, but somebody's
// who expects it to do something.
var serviceLink = regexp.MustCompile(
	`^\w+_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)=|^\w+_PORT=\w+://`)

func (c *Config) readFlags(flags map[string]string) error {
	fields := AcceptedFields()
	for name, value := range flags {
		i := slices.IndexFunc(fields, func(f Field) bool { return f.Flag() == name })
		if i < 0 {
			return errs.New(errs.Invalid, "unknown flag --%s%s", name, didYouMean(name, flagNames())).With("field", name)
		}
		f := fields[i]
		if err := f.give(c, value); err != nil {
			return errs.New(errs.Invalid, "--%s: %w", name, err).With("field", f.stableName())
		}
	}
	return checkAliases(flags, "--", Field.Flag)
}
