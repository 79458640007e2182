package cdcoracle

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// An action is a step that the test performs itself instead of sending it to the database.
type action string

// These actions configure the source, and must precede applySource. Some take an argument.
const (
	limitCommits   action = "limit commits"   // lower the node's commit size, so that transactions are split
	matchTables    action = "match tables"    // PATTERN; by default, the source lists the existing tables that match t*
	excludeTables  action = "exclude tables"  // PATTERN
	excludeColumn  action = "exclude column"  // TABLE.COLUMN
	resyncCascades action = "resync cascades" // DURATION; sets cascades_every
	onlyMirrors    action = "only mirrors"    // add no consumer, so that some migrations cause no snapshot; do not compare the fold
)

const (
	applySource  action = "apply"         // start the node and apply the source
	mirrorInto   action = "mirror into"   // ENGINE, optionally followed by withAllowDrop; apply a mirror
	checkTargets action = "check"         // restart and resume the source if necessary, and compare all targets
	pauseSource  action = "pause"         // let the source fall behind until the next check
	killNode     action = "kill node"     // the node stays down until it is started or until the next check
	startNode    action = "start node"    // has no effect if the node is running
	killDatabase action = "kill database" // the upstream restarts immediately
	killTarget   action = "kill target"   // ENGINE; the target restarts immediately
	alterTarget  action = "alter target"  // ENGINE; make the next of targetChanges
	ageLog       action = "age log"       // apply retention policies, and wait until they have deleted events
	resyncSource action = "resync"
)

const withAllowDrop = " with allow_drop"

var actions = []action{limitCommits, matchTables, excludeTables, excludeColumn, resyncCascades, onlyMirrors, alterTarget, ageLog, resyncSource,
	applySource, mirrorInto, checkTargets, pauseSource, killNode, startNode, killDatabase, killTarget}

// inBackground starts the SQL of a step that runs concurrently with the following steps, at most until the next check.
const inBackground = "/* background */ "

// actionPrefix starts an action in a printed script. It makes the line an SQL comment.
const actionPrefix = "-- gesta: "

// A step is either an action or SQL statements that run in a session of their own. The database may reject the
// statements, so every subsequence of a script is a valid script.
type step struct {
	action   action
	argument string
	sql      string // may contain optional fragments
	table    string // the table that the statements are about, if any
	// rejected is set if the database returned an error.
	rejected bool
}

type script []step

// arguments returns the argument of each step with the given action.
func (s script) arguments(a action) (all []string) {
	for _, step := range s {
		if step.action == a {
			all = append(all, step.argument)
		}
	}
	return all
}

// optional marks a fragment of a statement that the shrinker may remove together with the column that it mentions.
func optional(column, fragment string) string { return "\x01" + column + "\x02" + fragment + "\x03" }

var optionalFragment = regexp.MustCompile("\x01([^\x02]*)\x02([^\x03]*)\x03")

// statements returns the step's SQL without the marks of optional fragments.
func (s step) statements() string { return optionalFragment.ReplaceAllString(s.sql, "$2") }

// String returns the script in the format that parseScript reads.
func (s script) String() string {
	var b strings.Builder
	for _, step := range s {
		if step.action != "" {
			b.WriteString(strings.TrimSpace(actionPrefix+string(step.action)+" "+step.argument) + "\n")
		} else {
			b.WriteString(step.statements() + ";\n")
		}
	}
	return b.String()
}

// parseScript parses a printed script. A step ends with a line that ends in a semicolon.
func parseScript(text string) (s script, err error) {
	pending := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if name, ok := strings.CutPrefix(line, actionPrefix); ok {
			i := slices.IndexFunc(actions, func(a action) bool { return strings.HasPrefix(name+" ", string(a)+" ") })
			if i < 0 {
				return nil, fmt.Errorf("unknown action %q; use one of %q", name, actions)
			}
			s = append(s, step{action: actions[i], argument: strings.TrimSpace(name[len(actions[i]):])})
		} else if last, ok := strings.CutSuffix(line, ";"); ok {
			s, pending = append(s, step{sql: pending + last}), ""
		} else if line != "" {
			pending += line + "\n"
		}
	}
	if pending != "" {
		return nil, fmt.Errorf("the last statement does not end in a semicolon: %s", pending)
	}
	return s, nil
}

// optionalColumns returns the columns that have optional fragments.
func (s script) optionalColumns() (columns []string) {
	for _, step := range s {
		for _, match := range optionalFragment.FindAllStringSubmatch(step.sql, -1) {
			if !slices.Contains(columns, match[1]) {
				columns = append(columns, match[1])
			}
		}
	}
	return columns
}

// withColumns returns a copy of the script that has only the optional fragments of the given columns.
func (s script) withColumns(columns []string) script {
	s = slices.Clone(s)
	for i := range s {
		s[i].sql = optionalFragment.ReplaceAllStringFunc(s[i].sql, func(marked string) string {
			if slices.Contains(columns, optionalFragment.FindStringSubmatch(marked)[1]) {
				return marked
			}
			return ""
		})
	}
	return s
}

// without returns a copy of the script without the steps that match.
func (s script) without(match func(step) bool) script {
	return slices.DeleteFunc(slices.Clone(s), match)
}
