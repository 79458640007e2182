package node

import (
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/base/text/userinput"
)

// Sources lists the sources of settings in increasing order of precedence: defaults, file, environment, flags.
type Sources struct {
	// Defaults overrides built-in defaults. It is keyed by setting name, such as "log.level".
	Defaults map[string]string
	File     string            // optional path of a YAML file
	Env      []string          // in the format of os.Environ
	Flags    map[string]string // keyed by flag name without dashes: "drain-timeout"
}

// secretEnv is the prefix of environment variables that hold secrets for external systems.
const secretEnv = "GESTA_SECRET_"

// otherEnv lists the GESTA_ variables that are not server settings, because other commands use them.
var otherEnv = []string{
	"GESTA_ADDR", "GESTA_BIND", "GESTA_CONFIG", "GESTA_CREDENTIALS", "GESTA_DEV_GRPC", "GESTA_DEV_HTTP", "GESTA_DEV_PEER", "GESTA_PROBES",
	"GESTA_TLS_CA", "GESTA_TOKEN", "GESTA_TOKEN_FILE",
}

// renamedEnv maps the former names of variables to the current ones. They are refused, because an unknown variable only
// causes a warning: a node with GESTA_DISK_FLOOR=50GiB would start, and fill its disk up to the last 256 MiB.
var renamedEnv = map[string]string{
	"GESTA_DISK_FLOOR":          "GESTA_MIN_FREE_DISK",
	"GESTA_DOOR_CALLER":         "GESTA_COMPAT_SUBJECT",
	"GESTA_HTTP_ANSWER_TIMEOUT": "GESTA_HTTP_WRITE_TIMEOUT",
}

// LoadConfig merges the sources over the defaults and validates the result. It rejects unknown keys and flags, and
// misspelled or renamed variables, with an invalid error that gives the location (file and line, or name) and suggests
// another name. Other unknown variables are ignored, and the node logs a warning for each.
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
	byEnv := map[string]Field{}
	for _, f := range Fields() {
		byEnv[f.Env()] = f
	}
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		if !strings.HasPrefix(name, "GESTA_") || slices.Contains(otherEnv, name) || strings.HasPrefix(name, secretEnv) {
			continue
		}
		if current, isRenamed := renamedEnv[name]; isRenamed {
			return errs.New(errs.Invalid, "environment variable %s was renamed; set %s instead", name, current).With("field", name)
		}
		f, ok := byEnv[name]
		if !ok && serviceLink.MatchString(pair) {
			continue
		}
		if !ok {
			if suggestion := misspelledEnv(name); suggestion != "" {
				return errs.New(errs.Invalid, "unknown environment variable %s; did you mean %s?", name, suggestion).With("field", name)
			}
			c.unknownEnv += " " + name
			continue
		}
		if strings.Contains(value, " # ") && !userinput.PathExists(value) {
			return errs.New(errs.Invalid, "environment variable %s: %q contains an inline comment, which would become part of the value; "+
				"move the comment to its own line", name, value).With("field", f.Name)
		}
		if err := f.setFromInput(c, f.plain(value)); err != nil {
			return errs.New(errs.Invalid, "environment variable %s: %w", name, err).With("field", f.Name)
		}
	}
	return nil
}

// misspelledEnv returns the setting's variable that an unknown variable was probably meant to be, or "" if there is
// none. Applications have GESTA_ variables of their own, so the test is stricter than suggest.DidYouMean. It ignores
// case and underscores, and accepts a typo, an added suffix such as _FILE, or an omitted section such as LIMITS_.
func misspelledEnv(name string) (suggestion string) {
	fold := func(s string) string { return strings.ReplaceAll(strings.ToUpper(s), "_", "") }
	word, best := fold(strings.TrimPrefix(name, "GESTA_")), 3
	for _, env := range append(envNames(), "GESTA_CONFIG") {
		setting := strings.TrimPrefix(env, "GESTA_")
		suffix, extends := strings.CutPrefix(word, fold(setting))
		_, key, _ := strings.Cut(setting, "_")
		distance := suggest.Distance(word, fold(setting))
		switch {
		case extends && slices.Contains([]string{"FILE", "DIR", "PATH"}, suffix), strings.Contains(key, "_") && word == fold(key):
			distance = min(distance, 2)
		case distance > 1 && len(setting) < 9:
			continue // short names differ from unrelated words by few letters
		}
		if distance < best {
			suggestion, best = env, distance
		}
	}
	return suggestion
}

// serviceLink matches the variables that Kubernetes injects for every service, and Docker for every linked container,
// such as GESTA_SERVICE_HOST and GESTA_PORT=tcp://… for a service named gesta. It does not match GESTA_PORT=7070, which
// deserves a warning, because a user must have set it.
var serviceLink = regexp.MustCompile(
	`^\w+_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)=|^\w+_PORT=\w+://`)

func (c *Config) readFlags(flags map[string]string) error {
	fields := Fields()
	for name, value := range flags {
		i := slices.IndexFunc(fields, func(f Field) bool { return f.Flag() == name })
		if i < 0 {
			return errs.New(errs.Invalid, "unknown flag --%s%s", name, suggest.DidYouMean(name, flagNames())).With("field", name)
		}
		f := fields[i]
		if err := f.setFromInput(c, value); err != nil {
			return errs.New(errs.Invalid, "--%s: %w", name, err).With("field", f.Name)
		}
	}
	return nil
}
