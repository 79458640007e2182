package mutations

// Rollouts holds the mutations that TestRollouts of test/system must catch.
var Rollouts = []Mutation{
	{
		Rule: "rollout: a state version may have two types",
		File: "internal/schema/evolution/admit.go",
		Old:  "r.changesWithinStateVersion(s, q.Kind); changes != nil",
		New:  "r.changesWithinStateVersion(s, q.Kind); changes != nil && !s.isState()",
	},
	{
		Rule: "rollout: an event may gain a field within a state version",
		File: "internal/schema/evolution/admit.go",
		Old:  "if !e.isUsedBy(k.StateVersion) {",
		New:  "if !e.isUsedBy(k.StateVersion) || !s.isState() {",
	},
	{
		Rule: "rollout: an event version may narrow",
		File: "internal/schema/evolution/admit.go",
		Old:  "r.narrowing(s, q.Kind); lost != nil",
		New:  "r.narrowing(s, q.Kind); false && lost != nil",
	},
	{
		Rule: "rollout: a running build need not read the new events",
		File: "internal/entity/rehearsaltypes.go",
		Old:  `c.addWaivable(evolution.FindingNewEvent, event.typ, name+" cannot read "+what, remedy)`,
		New:  `if false { c.addWaivable(evolution.FindingNewEvent, event.typ, name+" cannot read "+what, remedy) }`,
	},
	{
		Rule: "rollout: the candidate need not read the old events",
		File: "internal/entity/rehearsaltypes.go",
		Old:  `c.addWaivable(evolution.FindingOldEvent, event.typ, subject, "keep declaring it, or check that it is not emitted")`,
		New:  `if false { c.addWaivable(evolution.FindingOldEvent, event.typ, subject, "keep declaring it, or check that it is not emitted") }`,
	},
	{
		Rule: "rollout: commands may narrow",
		File: "internal/entity/rehearsaltypes.go",
		Old:  "c.compareCommands(p, name)",
		New:  "if false { c.compareCommands(p, name) }",
	},
	{
		Rule: "rollout: routing ignores the types of commands",
		File: "internal/entity/typerouting.go",
		Old:  "if f.commandTypesDiffer {",
		New:  "if false && f.commandTypesDiffer {",
	},
	{
		Rule: "rollout: routing ignores the types of stored events",
		File: "internal/entity/typerouting.go",
		Old:  "if !f.storedTypesDiffer || p.Types == nil {",
		New:  "if true || p.Types == nil {",
	},
	{
		Rule: "rollout: a path need not exist",
		File: "internal/schema/exprcheck/finding.go",
		Old:  "a.checkPaths(s)",
		New:  "if false { a.checkPaths(s) }",
	},
	{
		Rule: "rollout: a version need not be covered",
		File: "internal/schema/exprcheck/finding.go",
		Old:  "a.checkVersions(s)\n\t\ta.checkRenames(s)",
		New:  "if false { a.checkVersions(s)\n\t\ta.checkRenames(s) }",
	},
	{
		Rule: "rollout: a literal need not belong to its enum",
		File: "internal/schema/exprcheck/finding.go",
		Old:  "a.checkEnums(s)",
		New:  "if false { a.checkEnums(s) }",
	},
	{
		Rule: "rollout: operands need not fit",
		File: "internal/schema/exprcheck/finding.go",
		Old:  "a.checkOperands(s)",
		New:  "if false { a.checkOperands(s) }",
	},
	{
		Rule: "rollout: a value need not fit its column",
		File: "internal/schema/exprcheck/results.go",
		Old:  "s.use.check(t); !fits",
		New:  "s.use.check(t); false && !fits",
	},
	{
		Rule: "rollout: a constrained field may change its type",
		File: "internal/schema/exprcheck/results.go",
		Old:  "a.checkRetyped(s, f)",
		New:  "if false { a.checkRetyped(s, f) }",
	},
	{
		Rule: "rollout: a sink may pin a replaced state version",
		File: "internal/schema/exprcheck/versions.go",
		Old:  "if pin == nil ||",
		New:  "if true ||",
	},
	{
		Rule: "rollout: a view is not pinned to its state version",
		File: "internal/apply/buildresources.go",
		Old:  "v.StateVersion = &k.Version",
		New:  "if false { v.StateVersion = &k.Version }",
	},
	{
		Rule: "rollout: a view reads an undeclared event version silently",
		File: "internal/view/tables/status.go",
		Old:  "if p.HasUnknownVersion",
		New:  "if false && p.HasUnknownVersion",
	},
	{
		Rule: "rollout: column types ignore formats",
		File: "internal/schema/exprcheck/columns.go",
		Old:  "return cmp.Or(formatColumns[format],",
		New:  `format = ""; return cmp.Or(formatColumns[format],`,
	},
	{
		Rule: "rollout: an old build reverts a shared resource",
		File: "internal/apply/buildshared.go",
		Old:  "if p.Refold || isView(d) {",
		New:  "if true || p.Refold || isView(d) {",
	},
	{
		Rule: "rollout: a remedy reverts what a running build needs",
		File: "internal/apply/buildshared.go",
		Old:  "if f.Fails && f.Kind == old.Kind",
		New:  "if false && f.Fails && f.Kind == old.Kind",
	},
}
