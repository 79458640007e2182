package cdcoracle

import (
	"math/rand/v2"
	"regexp"
	"slices"
)

// This file generates the outline of a script: the resources, the rounds of changes, and the disruptions.

// startups configure the node.
var startups = []choice[[]action]{
	{"default-limits", 2, "", nil},
	{"small-commits", 1, "", []action{limitCommits}},
}

// patterns select the tables. The asterisk alone also selects the temporary copies that migrations make.
var patterns = []choice[string]{{"table-list", 2, "", ""}, {"table-pattern", 2, "", "t*"}, {"table-pattern", 3, "", "*"}}

const (
	excludedSuffix = "_private"
	secretColumn   = "secret"
)

// tableNames are the suffixes of table names under a pattern.
var tableNames = []choice[string]{
	{"plain-name", 8, "", ""}, {"excluded-table", 2, "", excludedSuffix},
	{"quoted-name", 1, "", " Order-By"}, {"quoted-name", 1, "", ".`it's\""}, {"non-latin-name", 2, "", "_名前é"},
}

// secrets decide whether one of the first tables has an excluded column.
var secrets = []choice[bool]{{"all-columns", 7, "", false}, {"excluded-column", 1, "", true}}

// tableChanges change the set of tables under a pattern.
var tableChanges = []choice[func(*generator)]{
	{"same-tables", 12, "", func(*generator) {}},
	{"create-table", 3, "", func(g *generator) { g.addTable(false) }},
	{"drop-table", 2, "", (*generator).dropTable},
	{"rename-table", 2, "", (*generator).renameTable},
	{"swap-table-names", 1, "", (*generator).swapTableNames},
}

// disruptions make the source or a mirror fall behind or restart.
var disruptions = []choice[[]action]{
	{"undisturbed", 42, "", nil},
	{"pause", 6, "", []action{pauseSource}},
	{"kill-node", 4, "", []action{killNode}},
	{"restart-node", 4, "", []action{killNode, startNode}},
	{"kill-database", 2, "", []action{killDatabase}},
	{"kill-target", 2, "", []action{killTarget}},
}

// mirrorFeature is the feature name of all mirrors.
const mirrorFeature = "mirror"

func outlineFeatures() []string {
	return slices.Concat(featuresOf(patterns), featuresOf(tableNames), featuresOf(secrets), featuresOf(tableChanges), []string{mirrorFeature})
}

// unportable matches the expressions whose values some target engine cannot store.
var unportable = regexp.MustCompile(`^'(NaN|-?[Ii]nfinity|20000-.*|.* BC|0000-00-00.*|\d+-00-\d+|.*\\0.*)'$`)

// storable returns the values that the script may use.
func (g *generator) storable(values []string) []string {
	return slices.DeleteFunc(slices.Clone(values), func(v string) bool { return g.portable && unportable.MatchString(v) })
}

func newGenerator(e engine, seed uint64, excluded []string, do func(step) bool) *generator {
	d := *e.dialect
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), dialect: &d, engine: e.name, excluded: excluded, do: do, portable: seed%4 != 3}
	if seed%4 != 0 {
		g.excluded = slices.Concat(g.excluded, e.unsupported)
	}
	if g.portable {
		g.excluded = append(slices.Clone(g.excluded), "retype-bytes-to-text") // the text can contain NUL
	}
	d.types = slices.Clone(d.types)
	for i := range d.types {
		d.types[i].value.values = g.storable(d.types[i].value.values)
	}
	return g
}

// generate passes the steps of a seed's script to do, which executes a step and reports whether it succeeded.
func generate(e engine, seed uint64, excluded []string, do func(step) bool) {
	g := newGenerator(e, seed, excluded, do)
	for _, sql := range append(slices.Clone(g.prelude), createLedger, createProbe()) {
		do(step{sql: sql})
	}
	if g.pattern = choose(g, patterns).value; g.pattern != "" {
		g.excluded = slices.Concat(g.excluded, e.unsupported) // a pattern skips such a table with a warning
		do(step{action: matchTables, argument: g.pattern})
		do(step{action: excludeTables, argument: "*" + excludedSuffix})
	}
	if g.engine == "mariadb" && g.IntN(8) == 0 {
		do(step{action: resyncCascades, argument: "2s"})
	}
	for range 2 + g.IntN(2) {
		g.addTable(choose(g, secrets).value)
	}
	if len(g.tables) == 0 {
		return
	}
	g.some(g.IntN(3), g.migrations, nil)
	g.some(3, g.writes, nil)
	for _, a := range choose(g, startups).value {
		do(step{action: a})
	}
	if seed%2 == 1 {
		do(step{action: onlyMirrors})
	}
	do(step{action: applySource})

	// Aging takes over a minute, so such a script has fewer rounds, and is not among the default seeds.
	rounds, ages := 10, seed%8 == 5
	if ages {
		rounds = 4
	}
	// Most mirrors start with the source. The others replay the history of the log.
	targets, starts := g.targets(), []int{0, 0, 0}
	if g.IntN(2) == 0 {
		starts[g.IntN(len(starts))] = g.IntN(rounds)
	}
	checked := false
	for round := range rounds {
		for i, target := range targets {
			if starts[i] == round && !(ages && target == "sqlite") {
				do(step{action: mirrorInto, argument: target + oneOf(g, "", withAllowDrop)})
			}
		}
		// A later snapshot would repair a wrong copy, so most rounds end with a check. The others overlap with the next.
		if g.IntN(5) > 0 {
			checked = true
			do(step{action: checkTargets})
			for _, target := range targets[:min(2, len(targets))] {
				do(step{action: alterTarget, argument: target})
			}
		}
		do(step{sql: updateProbe, table: probeTable})
		g.round(targets, checked)
	}
	if ages && targets != nil {
		for _, s := range []step{{action: ageLog}, {action: mirrorInto, argument: "sqlite"}, {action: checkTargets}, {action: resyncSource}} {
			do(s)
		}
	}
}

// targets returns the engines of the mirrors.
func (g *generator) targets() []string {
	flavor := oneOf(g, "mysql", "mariadb")
	if g.engine != "postgres" && g.IntN(2) == 0 {
		flavor = g.engine
	}
	if slices.Contains(g.excluded, mirrorFeature) {
		return nil
	}
	return []string{"postgres", flavor, "sqlite"}
}

// round generates writes and migrations, mostly of one table, and at most one disruption.
func (g *generator) round(targets []string, withTransfer bool) {
	if g.pattern != "" {
		choose(g, tableChanges).value(g)
	}
	t := oneOf(g, g.tables...)
	g.some(1+g.IntN(3), g.writes, t)
	disruptAt, migrations := g.IntN(3), 1+g.IntN(2)
	for i := range 3 {
		if i == disruptAt {
			g.disrupt(targets)
		}
		if i < migrations {
			g.some(1, g.migrations, t)
			g.some(g.IntN(3), g.writes, nil)
		}
	}
	if withTransfer && g.IntN(4) == 0 {
		g.do(step{sql: transfer(g), table: debitTable})
	}
}

func (g *generator) disrupt(targets []string) {
	for _, a := range choose(g, disruptions).value {
		if a != killTarget {
			g.do(step{action: a})
		} else if len(targets) > 0 {
			g.do(step{action: a, argument: oneOf(g, targets[:2]...)}) // killNode covers SQLite
		}
	}
}

// newTableName returns a name that no table has. It may be that of an earlier table.
func (g *generator) newTableName(id string) string {
	if last := len(g.retired) - 1; last >= 0 && g.IntN(2) == 0 {
		name := g.retired[last]
		g.retired = g.retired[:last]
		return name
	}
	if g.pattern == "" {
		return id
	}
	return g.withSuffix(id, tableNames)
}

// addTable creates a table, and leaves it empty in some cases.
func (g *generator) addTable(secret bool) {
	id := g.newName("t")
	t := &table{name: id, id: id, secret: secret}
	if !secret {
		t.name = g.newTableName(id)
	}
	if !g.perform(t, createTable) {
		return
	}
	if g.tables = append(g.tables, t); secret {
		g.do(step{action: excludeColumn, argument: id + "." + secretColumn, table: id})
	}
	for range oneOf(g, 0, 2, 2, 2) {
		g.perform(t, insertRows)
	}
}

// movable returns a random table that nothing else refers to by name, or nil.
func (g *generator) movable() *table {
	if t := oneOf(g, g.tables...); !t.linked && !t.secret {
		return t
	}
	return nil
}

func (g *generator) dropTable() {
	if t := g.movable(); t != nil && len(g.tables) > 1 && g.do(step{sql: "drop table " + t.name, table: t.id}) {
		g.tables = slices.DeleteFunc(g.tables, func(o *table) bool { return o == t })
		g.retired = append(g.retired, t.name)
	}
}

func (g *generator) renameTable() {
	if t, name := g.movable(), g.newTableName(g.newName("t")); t != nil && g.do(step{sql: "alter table " + t.name + " rename to " + name}) {
		t.name, g.retired = name, append(g.retired, t.name)
	}
}

func (g *generator) swapTableNames() {
	a, b := g.movable(), g.movable()
	if a == nil || b == nil || a == b {
		return
	}
	if g.do(step{sql: "alter table " + a.name + " rename to away; alter table " + b.name + " rename to " + a.name + "; alter table away rename to " + b.name}) {
		a.name, b.name = b.name, a.name
	}
}
