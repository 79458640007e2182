package integration

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// requestCase is a request in the Protobuf text format, and its outcome. The variables are defined by expandRequest.
type requestCase struct{ request, want string }

var appendCases = []requestCase{
	{`command_id: "$KEY" streams {$STREAM $EVENT $EVENT}`, "1-2 repeated=false"},
	{`command_id: "$KEY" streams {$STREAM $EVENT $EVENT}`, "1-2 repeated=true"},
	{`streams {$STREAM $EVENT expectation {revision: 2}} streams {topic: "plain" key: "$KEY-2" $EVENT}`,
		"3-3 1-1 repeated=false"},
	{`streams {$STREAM $EVENT expectation {revision: 2}}`, "conflict actual_revision=3"},
	{`no_create: true streams {topic: "missing" $EVENT}`, "not_found"},
	{``, "invalid field=streams"},
	{`streams {$STREAM}`, "invalid field=streams[0].events"},
	{`streams {$STREAM events {}}`, "invalid field=streams[0].events[0].type"},
	{`streams {topic: "a!" $EVENT}`, "invalid field=streams[0].topic"},
	{`streams {topic: "plain" key: "$LONG" $EVENT}`, "too_large field=streams[0].key limit=key_bytes"},
	{`streams {$STREAM events {type: "E" $MANY}}`,
		"too_large field=streams[0].events[0].metadata limit=metadata_entries"},
}

var commandCases = []requestCase{
	{`$NOTE $DATA $ACTOR id: "c" return_state: true expected_revision: 0`, `1+1 "x0ann" state=1 repeated=false`},
	{`$NOTE $DATA expected_revision: 1`, `2+1 "x1" state= repeated=false`},
	{`$NOTE $DATA $ACTOR id: "c" return_state: true`, `1+1 "x0ann" state=1 repeated=true`},
	{`$NOTE $DATA id: "c" return_state: true strict: true state_version: 0`, `1+1 "x0ann" state=1 repeated=true`},
	{`$NOTE payload {data: "{}"}`, `2+0 "2" state= repeated=false`},
	{`$NOTE $REFUSED id: "c"`, "invalid field=id"},
	{`$NOTE $REFUSED`, "rejected rejection_code=refused"},
	{`$NOTE $DATA expected_revision: 0`, "conflict actual_revision=2"},
	{`$NOTE $DATA id: "$LONG"`, "too_large field=id limit=id_bytes"},
}

// invalidCommands fail in the same way alone and in a transaction.
var invalidCommands = []requestCase{
	{`kind: "a!" key: "$KEY" command: "Note" $DATA`, "invalid field=kind"},
	{`kind: "diary" key: "$LONG" command: "Note" $DATA`, "too_large field=key limit=key_bytes"},
	{`kind: "diary" key: "$KEY" command: "Other" $DATA`, "invalid field=command"},
	{`kind: "diary" key: "$KEY" command: "$LONG" $DATA`, "too_large field=command limit=type_bytes"},
	{`$NOTE payload {type: "$LONG" data: "{}"}`, "too_large field=payload.type limit=type"},
	{`$NOTE $DATA $MANY`, "too_large field=metadata limit=metadata_entries"},
}

var transactionCases = []requestCase{
	{`id: "t-$KEY" commands {$NOTE $DATA $ACTOR} commands {$NOTE $DATA expected_revision: 3}`,
		`3+1 "x2ann" 4+1 "x3" repeated=false`},
	{`id: "t-$KEY" commands {$NOTE $DATA $ACTOR} commands {$NOTE $DATA expected_revision: 3}`,
		`3+1 "x2ann" 4+1 "x3" repeated=true`},
	{`id: "t-$KEY" commands {$NOTE $DATA strict: true} commands {$NOTE $DATA}`, `3+1 "x2ann" 4+1 "x3" repeated=true`},
	{`id: "t-$KEY" commands {$NOTE $DATA}`, "invalid field=id"},
	{`commands {$NOTE $DATA} commands {$NOTE $REFUSED}`, "rejected command_index=1 rejection_code=refused"},
	{`commands {$NOTE $DATA expected_revision: 0}`, "conflict command_index=0 actual_revision=4"},
	{``, "invalid field=commands"},
	{strings.Repeat(`commands {$NOTE $DATA}`, 33), "too_large field=commands limit=transaction_commands"},
	{`id: "$LONG" commands {$NOTE $DATA}`, "too_large field=id limit=id_bytes"},
}

// expandRequest replaces the variables of a requestCase. Each entry has its own key.
func expandRequest(request, key string) []byte {
	var many strings.Builder
	for i := range limits.Default().MetadataEntries + 1 {
		fmt.Fprintf(&many, `metadata {key: "m%d" value: "v"}`, i)
	}
	return []byte(strings.NewReplacer(
		"$KEY", key,
		"$STREAM", `topic: "plain" key: "`+key+`"`,
		"$EVENT", `events {type: "E"}`,
		"$NOTE", `kind: "diary" key: "`+key+`" command: "Note"`,
		"$DATA", `payload {data: '{"Text":"x","Copies":1}'}`,
		"$REFUSED", `payload {data: '{"Text":"no"}'}`,
		"$ACTOR", `metadata {key: "actor" value: "ann"}`,
		"$LONG", strings.Repeat("x", 2000),
		"$MANY", many.String(),
	).Replace(request))
}

// A request has the same outcome in every protocol, both on the node that leads its shard and runs its entity, and on
// a peer that forwards it there.
func TestEveryEntryHasTheSameOutcomes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		diaries := notebooks("diary", 3)
		decide := diaries.Decide
		diaries.Decide = func(n int, m memo, about *client.About) (client.Decision[string], error) {
			d, err := decide(n, m, about)
			d.Reply = fmt.Sprint(d.Reply, about.Metadata["actor"])
			return d, err
		}
		attachService(t, c.Node(c.PinLeader(1)), client.Service{Name: "diaries", Kinds: []client.Kind{diaries}})
		for i, n := range c.Running() {
			remote := testcluster.DialGRPC(t, n.Addr())
			embedded := n.Connect()
			t.Cleanup(func() { _ = embedded.Close() })
			checkEntry(t, fmt.Sprint("unary", i), unaryEntry(remote))
			checkEntry(t, fmt.Sprint("stream", i), streamEntry(t, remote))
			checkEntry(t, fmt.Sprint("embedded-unary", i), unaryEntry(embedded))
			checkEntry(t, fmt.Sprint("embedded-stream", i), streamEntry(t, embedded))
			checkEntry(t, fmt.Sprint("http", i), httpEntry(n.HTTPAddr()))
		}
	})
}

func checkEntry(t *testing.T, name string, send requestEntry) {
	check := func(request proto.Message, cases ...requestCase) {
		for _, c := range cases {
			if err := prototext.Unmarshal(expandRequest(c.request, name), request); err != nil {
				t.Fatal(err)
			}
			if got := send(t, request); got != c.want {
				t.Errorf("%s: %T{%.100s}: got %s, want %s", name, request, c.request, got, c.want)
			}
		}
	}
	check(&gestav1.AppendRequest{}, appendCases...)
	check(&gestav1.ExecuteRequest{}, commandCases...)
	check(&gestav1.ExecuteRequest{}, invalidCommands...)
	for _, c := range invalidCommands {
		request := "commands {$NOTE $DATA} commands {" + c.request + "}"
		check(&gestav1.TransactRequest{}, requestCase{request, c.want + " command_index=1"})
	}
	check(&gestav1.TransactRequest{}, transactionCases...)
}
