package resource

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/base/lazy"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
)

// maxViewRules keeps the cost of finding an event's rule bounded.
const maxViewRules = 200

// conflict is a field that another field excludes, with a remedy.
type conflict struct {
	field  string
	isSet  bool
	remedy string
}

// reportConflicts reports the fields that are set although the field named with excludes them.
func reportConflicts(report reportFunc, with string, all []conflict) {
	for _, c := range all {
		if c.isSet {
			report(c.field, "cannot be combined with %s; %s", with, c.remedy)
		}
	}
}

// checkRules validates the rules, and the fields of columns whose validity depends on them.
func (v *View) checkRules(report reportFunc) {
	if len(v.Rules) == 0 {
		v.checkComputedColumns(report)
		return
	}
	reportConflicts(report, "rules", []conflict{
		{"types", len(v.Types) > 0, "list the types in each rule"},
		{"where", v.Where != "", "move the condition into a rule"},
		{"delete", v.Delete != "", "add a rule with delete: true"},
		{"split", v.Split != "", "remove one of the two"},
		{"per_event", v.PerEvent, "remove one of the two"},
		{"with_state", v.WithState, "remove one of the two"},
	})
	for _, name := range keys(v.Columns) {
		c := v.Columns[name]
		if c.Value != "" {
			report("columns."+name, "has an expression, but rules compute this view's values; "+
				"move it to a rule's set, and declare the column as in {type: text}")
		} else if c.Type == "" {
			report("columns."+name+".type", "is missing; a view with rules needs the type of each column")
		} else if want := c.checkInitialValue(); want != "" {
			report("columns."+name+".initial", "is %.60s, but a constant of type %s must be %s", c.Initial, c.Type, want)
		}
	}
	if len(v.Rules) > maxViewRules {
		report("rules", "has %d rules; the maximum is %d", len(v.Rules), maxViewRules)
		return
	}
	if !slices.ContainsFunc(v.Rules, func(r ViewRule) bool { return r.Create }) {
		report("rules", "cannot create a row; add create: true to the rule for a stream's first event")
	}
	for i := range v.Rules {
		v.checkRule(report, i)
	}
}

var plainDecimal = lazy.Regexp(`^-?[0-9]{1,100}(\.[0-9]{1,100})?$`)

// checkInitialValue describes the constants of the column's type if Initial is not one of them, and returns "" otherwise.
func (c *ViewColumn) checkInitialValue() string {
	if c.Initial == nil {
		return ""
	}
	literal := string(c.Initial)
	text := literal
	isString := json.Unmarshal(c.Initial, &text) == nil
	_, notInteger := strconv.ParseInt(text, 10, 64)
	_, notTime := time.Parse(time.RFC3339, text)
	switch {
	case c.Type == "text" && !isString:
		return "a string; quote it"
	case c.Type == "integer" && notInteger != nil:
		return "a 64-bit integer"
	case (c.Type == "real" || c.Type == "decimal") && !plainDecimal().MatchString(text):
		return "a number without an exponent, such as 0 or 12.50"
	case c.Type == "boolean" && literal != "true" && literal != "false":
		return "true or false"
	case c.Type == "timestamp" && notTime != nil:
		return "a time such as 2026-01-31T12:00:00Z"
	}
	return ""
}

// checkComputedColumns validates the columns of a view without rules.
func (v *View) checkComputedColumns(report reportFunc) {
	for _, name := range keys(v.Columns) {
		c := v.Columns[name]
		if c.Value == "" {
			report("columns."+name+".value", "is missing; specify an expression")
		}
		if c.Initial != nil {
			report("columns."+name+".initial", "requires rules; add them, or remove initial")
		}
	}
}

// checkRule validates the rule at an index.
func (v *View) checkRule(report reportFunc, index int) {
	r := &v.Rules[index]
	field := fmt.Sprintf("rules[%d]", index)
	if r.Delete {
		reportConflicts(report, "delete", []conflict{
			{field + ".create", r.Create, "use two rules"},
			{field + ".set", len(r.Set) > 0, "use two rules"},
		})
	}
	for _, name := range keys(r.Set) {
		_, declared := v.Columns[name]
		if !declared {
			report(field+".set."+name, "is not in columns%s", suggest.DidYouMean(name, keys(v.Columns)))
		}
	}
	if v.isUnreachable(index) {
		report(field, "can never apply, because earlier rules match all its events; move it up, or remove it")
	}
}

// isUnreachable reports whether earlier rules without conditions match every event that the rule at an index matches.
func (v *View) isUnreachable(index int) bool {
	r := &v.Rules[index]
	remaining := slices.Clone(r.Types)
	for _, earlier := range v.Rules[:index] {
		if earlier.Where != "" || r.Create && !earlier.Create {
			continue
		}
		if len(earlier.Types) == 0 {
			return true
		}
		remaining = slices.DeleteFunc(remaining, func(name string) bool { return slices.Contains(earlier.Types, name) })
	}
	return len(r.Types) > 0 && len(remaining) == 0
}
