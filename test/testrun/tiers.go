package main

// A tier is a set of packages that one make target tests.
type tier string

const (
	none        tier = ""
	quick       tier = "quick"       // make test, with -short
	quickOnly   tier = "quick-only"  // make test in CI, which omits the packages that integration runs in full
	core        tier = "core"        // make test-core, with -short: the packages of quick that corePackages lists
	integration tier = "integration" // make test-integration, which omits the packages that quick runs in full
	simulations tier = "simulations" // make test-simulations
	system      tier = "system"      // make test-system
	chaos       tier = "chaos"       // make test-chaos, one package at a time
	race        tier = "race"        // make test-race, with -short and in the table's order; also part of raceAll
	raceAll     tier = "race-all"    // make test-race-all, which the long tier runs with -short
	raceViews   tier = "race-views"  // make test-race-all, never with -short
)

// A row declares the tiers of the packages that match a pattern.
type row struct {
	pattern string // as for the go command
	short   tier   // runs the tests with -short
	full    tier   // runs all tests
	race    tier   // runs the tests under the race detector
}

// table declares the tiers of all packages. The first matching row applies, so most packages need no row.
var table = []row{
	// The concurrent core.
	{"./test/testcluster", none, integration, race},
	{"./client", quick, integration, race},
	{"./internal/shard", quick, integration, race},
	{"./internal/seglog", quick, integration, race},
	{"./internal/replica", quick, integration, race},
	{"./internal/index", quick, integration, race},
	{"./internal/router", quick, integration, race},
	{"./internal/gateway", quick, integration, race},
	{"./internal/entity", quick, integration, race},
	{"./internal/cluster", quick, integration, race},
	{"./internal/server/transport", quick, integration, race},
	{"./internal/subscription/runner", quick, integration, race},
	{"./internal/subscription/consumer", quick, integration, race},

	// Views and queries, which CI does not run under the race detector.
	{"./internal/view/...", quick, integration, raceViews},
	{"./test/queries", quick, integration, raceViews},

	// The simulators and the whole-system test, which never wait for a clock.
	{"./test/sim", quick, simulations, none},
	{"./test/sim/...", none, simulations, none},
	{"./test/system/...", none, system, none},

	// Tests that kill, freeze and partition real processes.
	{"./test/chaos/...", none, chaos, none},

	// Tests of the docs, examples, old releases, external servers and tools, which the quick tier does not compile.
	{"./bench/...", none, integration, raceAll},
	{"./test/apps/...", none, integration, raceAll},
	{"./test/builds", none, integration, raceAll},
	{"./test/edits", none, integration, raceAll},
	{"./test/projection", none, integration, raceAll},
	{"./test/rotation", none, integration, raceAll},
	{"./test/stalls", none, integration, raceAll},
	{"./examples/...", none, integration, none},
	{"./test/cdcoracle", none, integration, none},
	{"./test/cdcstates", none, integration, none},
	{"./test/committed", none, integration, none},
	{"./test/compat", none, integration, none},
	{"./test/doctest", none, integration, none},
	{"./test/sdk", none, integration, none},
	{"./test/starter", none, integration, none},
	{"./test/stress", none, integration, none},

	// The commands are tested as separate processes, unlike the libraries that they use.
	{"./internal/cli/bench", quick, integration, raceAll},
	{"./internal/cli/candidate", quick, integration, raceAll},
	{"./internal/cli/localcluster", quick, integration, raceAll},
	{"./internal/cli/tabular", quick, integration, raceAll},
	{"./internal/cli/...", quick, integration, none},

	// Code with little or no concurrency of its own.
	{"./api/...", quick, integration, none},
	{"./internal/backup/repository", quick, integration, none},
	{"./internal/backup/restore", quick, integration, none},
	{"./internal/base/errs", quick, integration, none},
	{"./internal/base/limits", quick, integration, none},
	{"./internal/base/vfs/crashfs", quick, integration, none},
	{"./internal/compat/committed/jq", quick, integration, none},
	{"./internal/event", quick, integration, none},
	{"./internal/filter", quick, integration, none},
	{"./internal/inspect", quick, integration, none},
	{"./internal/mirror/sqlite", quick, integration, none},
	{"./internal/schema", quick, integration, none},
	{"./internal/subscription/sink/sqlite", quick, integration, none},
	{"./test/arch", quick, integration, none},
	{"./test/testrun", quick, integration, none},

	{"./...", quick, integration, raceAll},
}

// corePackages are storage, entities, expressions and SQL typing, and one end-to-end test.
var corePackages = []string{
	"./api/...", "./internal/base/...", "./internal/event/...",
	"./internal/seglog", "./internal/index", "./internal/replica", "./internal/shard", "./internal/router",
	"./internal/entity", "./internal/entity/fields", "./internal/entity/statediff",
	"./internal/filter/...", "./internal/schema/...",
	"./internal/view/typing", "./internal/view/pages", "./internal/view/rowmap", "./internal/connector/sqllex",
	".",
}

// slowestFirst is the order in which packages start, so that no slow one is left to run alone at the end.
var slowestFirst = []string{
	"./test/...", "./internal/cli", "./internal/source/...", "./internal/subscription/...", "./internal/mirror/...",
	"./internal/view", "./internal/shard", "./internal/seglog", "./internal/server/...", "./...",
}
