package document

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// Template is a field whose ${VAR} references each node expands from its own environment.
type Template struct {
	Field, Text string
}

// Lookup returns the value of an environment variable, like os.LookupEnv.
type Lookup func(name string) (value string, set bool)

var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// Expand replaces each ${VAR} with the variable's value, and $$ with $. Any other $ is literal. The text of an error
// continues the name of a field.
func Expand(text string, lookup Lookup) (string, error) {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(text, "$")
		if out.WriteString(before); !found {
			return out.String(), nil
		}
		if !strings.HasPrefix(after, "{") {
			out.WriteByte('$')
			text = strings.TrimPrefix(after, "$")
			continue
		}
		name, rest, closed := strings.Cut(after[1:], "}")
		if !closed || !variableName.MatchString(name) {
			return "", errors.New("contains a malformed variable; write ${NAME}, or $$ for a dollar sign")
		}
		if strings.HasPrefix(strings.ToUpper(name), "GESTA_") { // these hold the secrets of other resources
			return "", fmt.Errorf("refers to the variable %.80s, but names that start with GESTA_ are reserved", name)
		}
		value, set := lookup(name)
		if !set {
			return "", fmt.Errorf("refers to the environment variable %.80s, which is not set", name)
		}
		out.WriteString(value)
		text = rest
	}
}

// Expand returns the field's value. An error has code errs.Invalid and names the field.
func (t Template) Expand(lookup Lookup) (string, error) {
	value, err := Expand(t.Text, lookup)
	if err != nil {
		return "", FieldError(t.Field, "%s", err)
	}
	return value, nil
}

// HasVariables reports whether the field's value depends on the environment.
func (t Template) HasVariables() bool {
	_, err := Expand(t.Text, func(string) (string, bool) { return "", false })
	return err != nil
}
