package queries

import (
	"context"
	"fmt"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

const selectTally = "select 'n=' || n from tallies"

// tallyKind returns a kind whose state is its state version times the number of events.
func tallyKind(version uint32) *client.Entity[tally, tally, tally] {
	return &client.Entity[tally, tally, tally]{
		Kind: "tally", StateVersion: version,
		Decide: func(_, c tally, _ *client.About) (client.Decision[tally], error) {
			return client.Decision[tally]{Events: []tally{c}}, nil
		},
		Fold:     func(s, _ tally) tally { return tally{N: s.N + int64(version)} },
		Commands: client.Commands[tally]{"Add": tally{}},
		Events:   client.Events[tally]{"Changed": {0: tally{}}},
	}
}

// startTallies starts a build with a state version. Stopping its handlers does not release its view.
func (f *fixture) startTallies(version uint32) (b *build, stopHandlers func()) {
	stopHandlers = testcluster.Serve(f.t, f.Client, client.Service{Name: "library", Kinds: []client.Kind{tallyKind(version)}})
	<-time.After(time.Second) // the other nodes learn of the handler
	const view = "{kind: view, name: tallies, topic: tally, with_state: true, state_version: %d, columns: {n: state.n}}"
	return f.startBuild(fmt.Sprintf(view, version)), stopHandlers
}

func (f *fixture) addTally() { f.put("tally", "a", "{}") }

func TestWaitingQueryMovesToTheNextBuild(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		plain := f.withTables("")
		b, stop := f.startTallies(1)
		f.addTally()
		plain.want("n=1", selectTally)
		for i, version := range []uint32{10, 1} { // a rollout and its rollback
			stop()
			b.hold.Release()
			f.addTally()
			waiting := []gestav1.Queries_QueryClient{
				plain.open(&gestav1.QueryRequest{Sql: selectTally}),
				plain.open(&gestav1.QueryRequest{Sql: selectTally, Follow: true}),
			}
			<-time.After(time.Second)
			b, stop = f.startTallies(version)
			for _, q := range waiting {
				if got, want := firstText(must(q.Recv())(t)), fmt.Sprint("n=", int(version)*(i+2)); got != want {
					t.Errorf("got %s, want %s", got, want)
				}
			}
		}
	})
}

// A build counts as running until the next survey, and for as long as its web tier runs.
func TestOtherClientsSkipABuildWithoutHandlers(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		members := startCluster(t)
		wantEverywhere := func(want string) {
			t.Helper()
			began := time.Now()
			for _, m := range members {
				m.withTables("").want(want, selectTally)
			}
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("the queries took %s", took)
			}
		}
		old, stop := members[0].startTallies(1)
		members[0].addTally()
		members[1].startTallies(10)
		wantEverywhere("n=1")
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		live := must(members[2].queries.Query(ctx, &gestav1.QueryRequest{Sql: selectTally, Follow: true}))(t)
		must(live.Recv())(t)

		stop()
		members[0].addTally()
		wantEverywhere("n=20")
		for firstText(must(live.Recv())(t)) != "n=20" {
			continue
		}
		old.fail(codes.Unavailable, &gestav1.QueryRequest{Sql: selectTally}) // it reads only its own definition

		members[0].startTallies(1)
		wantEverywhere("n=2")
	})
}
