// Package arch holds the plan of the house: which package stands on which floor, and which arrows (imports) there are.
//
// Its tests read every Go file of the module, for every system, and fail on an arrow that is not in the plan, on a package that
// is not in it, and on what the house rules forbid. An arrow is added here by a decision record under docs/decisions, not in
// passing: the floors are what lets one package be understood, tested and replaced without the rest.
//
// The package knows only names. It is not imported by anything.
package arch

// place is where a package stands and what it may import besides the ground, the public packages and what is outside of the
// module. Every arrow points down, or along one floor.
type place struct {
	floor int
	may   []string
}

// The floors.
const (
	ground  = 0
	words   = 1
	shelves = 2
	engine  = 3
	workers = 4
	doors   = 5
	house   = 6
)

// foundation may be imported by every package of the floors above it; each knows of the others only what is listed.
var foundation = map[string]place{
	"internal/errs":   {floor: ground},
	"internal/clock":  {floor: ground},
	"internal/limits": {floor: ground, may: []string{"internal/errs"}},
	"internal/cost":   {floor: ground, may: []string{"internal/errs", "internal/limits"}},
	"internal/vfs":    {floor: ground, may: []string{"internal/errs"}},
	"internal/ports":  {floor: ground},
	"internal/tlsmux": {floor: ground}, // connections by TLS and in plain text at one address
}

// public may be imported by everything; it knows nothing internal, so that other programs can use it.
var public = map[string]place{
	"api/gesta/v1":    {floor: ground},
	"api/buffers":     {floor: ground},
	"api/eventwire":   {floor: ground},
	"api/handling":    {floor: ground},
	"api/position":    {floor: ground},
	"api/jsondata":    {floor: ground},
	"api/jsonwalk":    {floor: ground},
	"api/partition":   {floor: ground},
	"api/wire":        {floor: ground, may: []string{"api/gesta/v1", "api/handling", "api/position"}},
	"api/cloudevents": {floor: ground, may: []string{"api/eventwire", "api/jsondata", "api/jsonwalk"}},

	"api/gesta/peer/v1": {floor: ground}, // between nodes, not for clients
}

// plan is every other package. A name that ends in /... stands for all below it.
var plan = map[string]place{
	// Simulated disks are for tests and the simulator alone.
	"internal/vfs/crashfs": {floor: ground},
	"internal/vfs/faultfs": {floor: ground},

	"internal/event":  {floor: words},
	"internal/authz":  {floor: words},                                  // decides who may do what; it knows neither where rules are kept nor how callers prove who they are
	"internal/admin":  {floor: words, may: []string{"internal/authz"}}, // describes the calls of the admin API; it knows neither who serves them nor who asks
	"internal/schema": {floor: words},                                  // Protobuf messages as JSON; it knows no events

	// seglog knows no events, index no log: each can be read, and replaced, alone.
	"internal/seglog": {floor: shelves},
	"internal/index":  {floor: shelves},
	"internal/filter": {floor: shelves}, // says which events a reader wants; it knows no log

	"internal/replica": {floor: engine, may: []string{"internal/seglog"}},
	"internal/shard":   {floor: engine, may: []string{"internal/replica", "internal/seglog", "internal/index", "internal/event"}},
	"internal/meta":    {floor: engine, may: []string{"internal/authz", "internal/replica", "internal/seglog", "internal/event", "internal/resource"}},
	"internal/cluster": {floor: engine, may: []string{"internal/shard", "internal/meta", "internal/replica", "internal/event"}},
	"internal/router":  {floor: engine, may: []string{"internal/event"}}, // the cluster and its replicas are behind small interfaces
	"internal/inspect": {floor: engine, may: []string{"internal/shard", "internal/meta", "internal/replica", "internal/seglog", "internal/index", "internal/event"}},

	// The gateway declares the small interfaces that the engine fills. Of the engine it names the router alone.
	"internal/gateway": {floor: workers, may: []string{"internal/authz", "internal/router", "internal/admin", "internal/entity", "internal/event", "internal/filter", "internal/schema"}},

	// What runs entities declares the log that it needs; the gateway gives it one.
	"internal/entity": {floor: workers, may: []string{"internal/event", "internal/schema"}},

	// What can be declared; it knows neither what is, nor how anything is delivered.
	"internal/resource": {floor: words, may: []string{"internal/authz", "internal/event"}},

	// What judges declarations with all that the cluster knows, and has them kept.
	"internal/apply": {floor: workers, may: []string{"internal/authz", "internal/admin", "internal/event", "internal/filter", "internal/resource", "internal/schema/registry"}},

	// What holds events against the schemas that are declared; it knows no shard.
	"internal/schema/registry": {floor: workers, may: []string{"internal/event", "internal/filter", "internal/resource", "internal/schema"}},

	// What finds out who callers are, and serves the calls by which people say who may do what.
	"internal/authn/oidc": {floor: workers, may: []string{"internal/authz", "internal/filter", "internal/resource"}}, // knows callers by the tokens of other issuers
	"internal/authn":      {floor: workers, may: []string{"internal/authz", "internal/admin", "internal/event", "internal/resource"}},

	// What carries events out. Receivers stand above it, and know nothing of the log.
	"internal/subscription": {floor: workers, may: []string{"internal/resource", "internal/event"}},
	// The receiver that is no other system: events go as commands to entities. The node gives it to subscriptions.
	"internal/subscription/commands": {floor: workers, may: []string{
		"internal/subscription", "internal/entity", "internal/event", "internal/filter", "internal/resource"}},

	// What brings facts of other systems in. These stand above it, and know nothing of the log.
	"internal/source": {floor: workers, may: []string{"internal/resource", "internal/event"}},
	// Appends to topics whose truth is in another system; a source brings them back.
	"internal/source/backed": {floor: workers, may: []string{"internal/source", "internal/event", "internal/resource"}},
	// The source that is no other system: topics made of other topics. The node gives it to the sources.
	"internal/source/derived": {floor: workers, may: []string{"internal/source", "internal/event", "internal/filter", "internal/resource"}},

	// What removes events that no rule keeps. It works on the segments that the leader's replica has.
	"internal/retention": {floor: workers, may: []string{"internal/shard", "internal/index", "internal/event", "internal/resource"}},

	"test/servers":     {floor: ground, may: []string{"internal/ports"}}, // other products' servers, for tests
	"internal/testkit": {floor: ground, may: []string{"internal/ports"}},
	"internal/testbin": {floor: ground},
	"internal/testrun": {floor: ground},

	"internal/gateway/gatewaytest": {floor: workers, may: []string{"internal/authz", "internal/router", "internal/gateway", "internal/event"}}, // contracts, for tests

	// No door knows another, nor what stands behind the gateway.
	"internal/server/grpc": {floor: doors, may: []string{"internal/authz", "internal/admin", "internal/server/rpc", "internal/gateway", "internal/entity", "internal/event"}},
	"internal/server/http": {floor: doors, may: []string{"internal/authz", "internal/admin", "internal/gateway", "internal/entity", "internal/event"}},

	// What every gRPC door stands on; it knows no protocol.
	"internal/server/rpc": {floor: doors, may: []string{"internal/authz", "internal/gateway"}},

	// Other products' protocols, a package each: they translate, and the binary gives them to the node.
	"internal/compat/...": {floor: doors, may: []string{
		"internal/compat/...",
		"internal/authz", "internal/admin", "internal/server/rpc", "internal/gateway", "internal/entity", "internal/event", "internal/subscription", "internal/resource", "internal/kafka"}},

	// Between nodes. It knows Raft's messages, and not who stands behind them.
	"internal/transport": {floor: doors, may: []string{"internal/authz", "internal/server/rpc", "internal/event"}},

	// Handlers are ways to user code; each is behind the dispatcher's small interface.
	"internal/entity/handler/remote":  {floor: doors, may: []string{"internal/entity", "internal/event"}},
	"internal/entity/handler/webhook": {floor: doors, may: []string{"internal/entity", "internal/event"}},
	"internal/entity/handler/local":   {floor: doors, may: []string{"internal/entity"}}, // user code is behind api/handling

	// Ways to other systems, strangers to each other. The binary chooses them: the node knows them by delivery's interfaces alone.
	"internal/subscription/sink/postgres": {floor: doors, may: []string{"internal/subscription/sink/sqlsink", "internal/redact", "internal/subscription", "internal/resource", "internal/filter"}},
	"internal/subscription/sink/mysql":    {floor: doors, may: []string{"internal/subscription/sink/sqlsink", "internal/redact", "internal/mysql", "internal/subscription", "internal/resource", "internal/filter"}},
	"internal/subscription/sink/sqlite":   {floor: doors, may: []string{"internal/subscription/sink/sqlsink", "internal/subscription", "internal/resource", "internal/filter"}},
	"internal/subscription/sink/http":     {floor: doors, may: []string{"internal/redact", "internal/subscription", "internal/resource", "internal/filter"}},
	"internal/subscription/sink/kafka":    {floor: doors, may: []string{"internal/kafka", "internal/redact", "internal/subscription", "internal/resource", "internal/filter"}},
	"internal/subscription/sink/sqlsink":  {floor: doors, may: []string{"internal/subscription", "internal/resource", "internal/filter"}}, // what events do to rows, whatever the database
	"internal/source/postgres":            {floor: doors, may: []string{"internal/source/cdc", "internal/redact", "internal/source", "internal/resource"}},
	"internal/source/kafka":               {floor: doors, may: []string{"internal/kafka", "internal/source", "internal/resource"}},
	"internal/source/mysql":               {floor: doors, may: []string{"internal/mysql", "internal/source/cdc", "internal/redact", "internal/source", "internal/resource"}},
	"internal/source/cdc":                 {floor: doors, may: []string{"internal/source", "internal/resource"}}, // what changes of rows are as events, whatever the database
	"internal/redact":                     {floor: doors},                                                        // cuts secrets out of errors
	"internal/kafka":                      {floor: doors, may: []string{"internal/resource"}},                    // what sinks, sources and topics of Kafka stand on
	"internal/kafka/kafkatest":            {floor: doors, may: []string{"internal/kafka"}},                       // a Kafka in memory, for tests
	"internal/source/backed/writer":       {floor: doors, may: []string{"internal/kafka", "internal/source/backed", "internal/source", "internal/event", "internal/resource"}},
	"internal/mysql":                      {floor: doors}, // what sink and source of MySQL and MariaDB stand on

	// A way out, as the doors are ways in: it makes spans of what the gateway's Tracer is told.
	"internal/otlp": {floor: doors, may: []string{"internal/gateway"}},

	// Ways to find peers, strangers to each other; the setting chooses one.
	"internal/discovery":            {floor: doors, may: []string{"internal/discovery/static", "internal/discovery/dns", "internal/discovery/kubernetes"}},
	"internal/discovery/static":     {floor: doors},
	"internal/discovery/dns":        {floor: doors},
	"internal/discovery/kubernetes": {floor: doors},

	// The node builds, opens and closes everything, so it knows everybody below.
	"internal/node": {floor: house, may: []string{"internal/authz", "internal/authn/oidc", "internal/authn", "internal/entity", "internal/entity/handler/local", "internal/entity/handler/remote", "internal/entity/handler/webhook", "internal/server/rpc", "internal/server/grpc", "internal/server/http", "internal/transport", "internal/cluster", "internal/otlp", "internal/discovery", "internal/gateway", "internal/router", "internal/subscription", "internal/subscription/commands", "internal/source", "internal/source/derived", "internal/source/backed", "internal/retention", "internal/resource", "internal/filter", "internal/shard", "internal/meta",
		"internal/apply", "internal/schema/registry", "internal/inspect", "internal/replica", "internal/seglog", "internal/index", "internal/event"}},
	"internal/cli/bench":        {floor: house, may: []string{".", "client"}},
	"internal/cli/demo":         {floor: house, may: []string{"client"}},
	"internal/cli/localcluster": {floor: house, may: []string{"client"}}, // processes of the binary; it knows the product as its users do
	"internal/cli": {floor: house, may: []string{"internal/cli/localcluster", "internal/node", "internal/inspect", "internal/cli/bench", "internal/cli/demo", "client", "client/conformance",
		"internal/schema", "internal/schema/registry",
		"internal/subscription", "internal/source", "internal/source/backed", "internal/source/backed/writer", "internal/resource", "internal/source/kafka", "internal/source/mysql", "internal/source/postgres", "internal/subscription/sink/postgres", "internal/subscription/sink/mysql", "internal/subscription/sink/sqlite", "internal/subscription/sink/http", "internal/subscription/sink/kafka", "internal/redact", "internal/compat/..."}},
	"internal/cli/scripts": {floor: house, may: []string{"internal/cli", "internal/node", "client"}}, // tests of the commands
	"internal/sim": {floor: house, may: []string{"internal/cluster", "internal/shard", "internal/meta", "internal/replica", "internal/seglog", "internal/index", "internal/event",
		"internal/vfs/crashfs", "internal/vfs/faultfs"}},
	"internal/sim/simnet":    {floor: house}, // bytes between nodes; it knows none of them
	"internal/sim/whole":     {floor: house, may: []string{"internal/sim", "internal/sim/simnet", "internal/node", "internal/gateway", "internal/inspect", "internal/shard", "internal/event", "internal/vfs/crashfs"}},
	"internal/sim/mutations": {floor: house},
	"test/arch":              {floor: house},
	"test/doctest":           {floor: house}, // tests of the pages; it knows the product as its users do

	"test/compat": {floor: house, may: []string{".", "client", "internal/cli/localcluster", "internal/node", "internal/cli"}}, // tests that hold what releases could do

	"test/chaos":           {floor: house, may: []string{"client"}},                                                // tests of the binary
	"test/chaos/databases": {floor: house},                                                                         // tables carried between databases, for tests of the binary
	"test/chaos/brokers":   {floor: house},                                                                         // topics carried through Kafka, for tests of the binary
	"test/chaos/faulty":    {floor: house, may: []string{"internal/cli", "internal/node", "internal/vfs/faultfs"}}, // the binary on a disk and a clock that fail, for those tests
	"test/sdk":             {floor: house, may: []string{"client", "client/conformance"}},                          // tests of the examples in other languages

	"test/projection": {floor: house},

	"cmd/gesta": {floor: house, may: []string{"internal/cli"}},

	"bench/compare": {floor: house, may: []string{"client", "internal/cli/localcluster"}}, // compares the performance of two builds

	// The root is a node for programs that have one inside: it brings client and node together.
	".": {floor: house, may: []string{"internal/node", "client"}},

	"gestatest": {floor: house, may: []string{"."}}, // a node for a test

	// The client is what other programs import: api and nothing internal.
	"client": {floor: house},

	// For those who write handlers: tests of their code, and of how it speaks.
	"client/entitytest":  {floor: house, may: []string{"client"}},
	"client/conformance": {floor: house},

	"examples/...": {floor: house, may: []string{".", "client", "gestatest", "examples/bank/account"}},
}

// outward are the packages that reach other products, and what is below them. The binary gives them to the node; a program that has a node
// inside links only those that it names itself.
var outward = []string{"internal/subscription/sink", "internal/source/postgres", "internal/source/mysql", "internal/source/kafka",
	"internal/source/cdc", "internal/source/backed/writer", "internal/kafka", "internal/mysql", "internal/compat"}

// guests are modules from outside that only some packages may import, so that what is heavy, or decides much, stays in one place.
// A name stands for all below it. Tests may import any.
var guests = map[string][]string{
	"go.etcd.io/raft/v3":              {"internal/replica", "internal/shard", "internal/meta", "internal/cluster", "internal/inspect", "internal/sim", "internal/transport", "internal/node"},
	"github.com/cockroachdb/pebble":   {"internal/index", "internal/shard", "internal/sim", "internal/sim/whole"},
	"google.golang.org/grpc":          {"api/gesta/v1", "api/gesta/peer/v1", "client", "client/conformance", "internal/admin", "internal/server/rpc", "internal/server/grpc", "internal/transport", "internal/compat/...", "internal/node"},
	"github.com/prometheus":           {"internal/node", "internal/otlp", "internal/server/http", "internal/compat/goethe"},
	"go.opentelemetry.io":             {"internal/otlp"},
	"github.com/alecthomas/kong":      {"internal/cli", "cmd/gesta"},
	"go.yaml.in/yaml/v3":              {"internal/node", "internal/cli", "internal/resource", "internal/server/http", "internal/compat/..."},
	"net/http":                        {"client", "internal/entity/handler/webhook", "internal/server/http", "internal/tlsmux", "internal/discovery/kubernetes", "internal/node", "internal/cli", "internal/cli/bench", "internal/subscription/sink/http", "internal/authn/oidc", "test/servers", "internal/compat/..."},
	"net/http/pprof":                  {}, // puts itself, and heap dumps, on the pages of programs with a node inside
	"github.com/twmb/franz-go":        {"internal/kafka/...", "internal/subscription/sink/kafka", "internal/source/kafka", "internal/source/backed/writer"},
	"cel.dev":                         {"internal/filter"},
	"github.com/santhosh-tekuri":      {"internal/schema"},
	"github.com/bufbuild":             {"internal/schema"},
	"github.com/golang-jwt/jwt":       {"internal/authn/oidc"},
	"github.com/go-sql-driver/mysql":  {"internal/mysql", "internal/subscription/sink/mysql", "internal/source/mysql"},
	"github.com/go-mysql-org":         {"internal/source/mysql"},
	"github.com/jackc/pgx":            {"internal/subscription/sink/postgres", "internal/source/postgres", "internal/compat/..."},
	"modernc.org":                     {"internal/subscription/sink/sqlite", "examples/search"},
	"github.com/anishathalye":         {"internal/sim"},
	"testing":                         {"internal/gateway/gatewaytest", "client/entitytest", "gestatest", "test/servers", "internal/testkit", "internal/testbin", "internal/kafka/kafkatest"},
	"pgregory.net/rapid":              {},
	"github.com/rogpeppe/go-internal": {"internal/testbin"},
	"go.uber.org/goleak":              {},
	"github.com/google/go-cmp":        {},
}

// upward are the tests that may import from higher floors: those that run against the whole product, and those that run a
// contract their user declares.
var upward = map[string][]string{
	"internal/shard":         {"internal/gateway/gatewaytest"},                     // the contracts it fills
	"internal/router":        {"internal/gateway/gatewaytest", "internal/gateway"}, // logs and topics in memory
	"internal/meta":          {"internal/gateway/gatewaytest"},
	"client":                 {"internal/errs", "internal/limits"},
	"internal/source/backed": {"internal/kafka", "internal/kafka/kafkatest"},
	"internal/cli/bench":     {"internal/node"},
	"internal/node":          {"client", "internal/subscription/sink/postgres", "internal/subscription/sink/mysql", "internal/subscription/sink/sqlite", "internal/subscription/sink/kafka", "internal/kafka", "internal/source/kafka"}, // clusters of nodes are used as programs use them
	"cmd/gesta":              {"client", "internal/subscription/sink/sqlite"},                                                                                                                                                           // the binary is killed, and its log and tables are read again
	"internal/cli/demo":      {"internal/node"},

	"internal/source/backed/writer": {"internal/node", "internal/source/kafka", "client"}, // topics of a node, as clients use them

	"internal/compat/chiefofstate/cosbank":   {"internal/cli"},          // an application's processes beside those of the binary
	"internal/compat/chiefofstate/opening":   {"internal/node"},         // doors that a node opens later
	"internal/compat/chiefofstate/probes":    {"internal/node"},         // a door on a node, as deployments use it
	"internal/compat/chiefofstate/readside":  {"internal/node"},         // read sides of a node, as handlers know them
	"internal/compat/chiefofstate/writeside": {"internal/node"},         // a door on a node, as clients and handlers use it
	"internal/cli/scripts":                   {"examples/bank/account"}, // a handler to send commands to

	"internal/compat/goethe": {"internal/cli", "internal/node"}, // a door on a node, and processes of the binary that are killed
	"internal/compat/bkes":   {"internal/cli"},                  // the binary beside a broker
}
