package cli

import (
	"encoding/json"
	"strconv"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/gesta-db/gesta/client"
)

type (
	tally    struct{ N int }
	tallyKey struct{}
)

// scriptTally implements "tally VERSION [converts]", which attaches a handler that adds up numbers and has that state
// version. With "converts", it reads the snapshots of version 0. "! tally" detaches it.
func scriptTally(ts *testscript.TestScript, stop bool, args []string) {
	detach := ts.Value(tallyKey{}).(*func())
	if stop {
		(*detach)()
		return
	}
	version, err := strconv.ParseUint(args[0], 10, 32)
	ts.Check(err)
	kind := &client.Entity[tally, tally, tally]{
		Kind: "tally", SnapshotEvery: 1, StateVersion: uint32(version),
		Decide: func(_, c tally, _ *client.About) (client.Decision[tally], error) {
			return client.Decision[tally]{Events: []tally{c}}, nil
		},
		Fold:     func(s, e tally) tally { return tally{s.N + e.N} },
		Commands: client.Commands[tally]{"Add": {}}, Events: client.Events[tally]{"Added": {0: {}}},
	}
	if len(args) > 1 {
		kind.OldStates = map[uint32]func([]byte) (tally, error){0: func(data []byte) (s tally, err error) {
			err = json.Unmarshal(data, &s)
			return s, err
		}}
	}
	*detach = serveKind(ts, kind)
}
