package cli

import (
	"reflect"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// formerTag is the struct tag that holds the former name of a renamed flag. Kong's own aliases cannot report which name
// was used, so they cannot detect conflicting values.
const formerTag = "former"

// addFlagAliases adds a hidden flag under the former name of each renamed flag.
func addFlagAliases(parser *kong.Kong) error {
	return kong.Visit(parser.Model, func(v kong.Visitable, next kong.Next) error {
		if command, ok := v.(*kong.Node); ok {
			for _, f := range command.Flags {
				if former := f.Tag.Get(formerTag); former != "" {
					command.Flags = append(command.Flags, aliasOf(f, former))
				}
			}
		}
		return next(nil)
	})
}

// aliasOf returns a hidden copy of a flag with another name and its own value.
func aliasOf(f *kong.Flag, name string) *kong.Flag {
	alias, value := *f, *f.Value
	value.Name, value.Flag, value.Target = name, &alias, reflect.New(f.Target.Type()).Elem()
	alias.Value, alias.Hidden = &value, true
	return &alias
}

// resolveFlagAliases copies the value of each alias on the command line to the flag that it stands for. It returns an
// error if both names were given with different values.
func resolveFlagAliases(parsed *kong.Context) error {
	given := map[string]*kong.Flag{}
	for _, p := range parsed.Path {
		if p.Flag != nil {
			given[p.Flag.Name] = p.Flag
		}
	}
	for _, f := range parsed.Flags() {
		alias := given[f.Tag.Get(formerTag)]
		if alias == nil || alias == f {
			continue
		}
		if given[f.Name] != nil && !reflect.DeepEqual(f.Target.Interface(), alias.Target.Interface()) {
			return errs.New(errs.Invalid, "--%s and its former name --%s are set to different values; remove --%s",
				f.Name, alias.Name, alias.Name).With("field", f.Name)
		}
		f.Target.Set(alias.Target)
	}
	return nil
}
