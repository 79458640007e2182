package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	publicPost  = `{"title":"t"}`
	privatePost = `{"title":"t","private":true}`
)

// buildRollout is a cluster with build 1 on n1, build 2 on n2 and no handler on n3.
type buildRollout struct {
	*testCluster
	stopOld, stopNew func()
}

func runBuildRollout(t *testing.T, test func(*testing.T, *buildRollout)) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		r := &buildRollout{testCluster: newTestCluster(t, "n1", "n2", "n3")}
		r.Start()
		r.stopOld = newRawBuild(1).attach(t, r.Node("n1"))
		r.stopNew = newRawBuild(2).attach(t, r.Node("n2"))
		test(t, r)
	})
}

// throughEachNode calls check with several keys for each node, so that the entities have different default owners.
func (r *buildRollout) throughEachNode(keys int, check func(n *testcluster.Node, db gestav1.EntitiesClient, key string)) {
	for _, n := range r.Running() {
		db := gestav1.NewEntitiesClient(testcluster.DialGRPC(r.t, n.Addr()))
		for i := range keys {
			check(n, db, fmt.Sprint(n.ID(), "-", i))
		}
	}
}

// awaitVersions waits until all nodes see the given state versions.
func (c *testCluster) awaitVersions(versions ...uint32) {
	c.t.Helper()
	for _, n := range c.Running() {
		n.Await(fmt.Sprint("the state versions are ", versions), func() bool {
			return slices.Equal(n.Gateway().Deployment("post").StateVersions, versions)
		})
	}
}

// awaitCause waits until the problem with a code has the given cause, which is empty if there is no such problem.
func (r *buildRollout) awaitCause(code, want string) {
	r.t.Helper()
	db := r.Client("n3")
	eventuallyEqual(r.t, code, want, func() (cause string) {
		problems, err := db.Problems(r.t.Context())
		noError(r.t, err)
		for _, p := range problems {
			if p.Code == code {
				cause += p.Cause
			}
		}
		return cause
	})
}

func postCommand(key, name, data string) *gestav1.ExecuteRequest {
	return &gestav1.ExecuteRequest{Kind: "post", Key: key, Command: name, Payload: &gestav1.Payload{Data: []byte(data)}}
}

func postTransaction(id string, commands ...*gestav1.ExecuteRequest) *gestav1.TransactRequest {
	q := &gestav1.TransactRequest{Id: id}
	for _, c := range commands {
		q.Commands = append(q.Commands, &gestav1.TransactionCommand{Kind: c.Kind, Key: c.Key, Command: c.Command, Payload: c.Payload, Strict: c.Strict})
	}
	return q
}

// wantDecidedBy asserts that a build decides a command, or a transaction of several.
func wantDecidedBy(t *testing.T, build string, db gestav1.EntitiesClient, commands ...*gestav1.ExecuteRequest) {
	t.Helper()
	var reply *gestav1.Payload
	if len(commands) == 1 {
		r, err := db.Execute(t.Context(), commands[0])
		noError(t, err)
		reply = r.Reply
	} else {
		r, err := db.Transact(t.Context(), postTransaction(commands[0].Key, commands...))
		noError(t, err)
		reply = r.Results[0].Reply
	}
	if string(reply.Data) != build {
		t.Fatalf("build %s decided %v, want build %s", reply.Data, commands, build)
	}
}

func wantErrorWith(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

// exactState returns the data of an exact read, or the reason for its failure.
func exactState(t *testing.T, n *testcluster.Node, key string, version uint32) string {
	q := &gateway.StateQuery{Kind: "post", Key: key, Revision: 1, StateVersion: &version, Exact: true}
	began := time.Now()
	o, err := n.Gateway().State(t.Context(), gateway.Caller{Identity: authz.Server()}, q)
	if elapsed := time.Since(began); elapsed >= 5*time.Second {
		t.Errorf("an exact read waited %v for a build", elapsed)
	}
	if err != nil {
		return errs.As(err).Details["reason"]
	}
	return string(o.State.Data)
}

func TestCommandsFindTheirBuild(t *testing.T) {
	runBuildRollout(t, func(t *testing.T, r *buildRollout) {
		r.throughEachNode(5, func(_ *testcluster.Node, db gestav1.EntitiesClient, key string) {
			wantDecidedBy(t, "2", db, postCommand(key, "Publish", privatePost))
			wantDecidedBy(t, "2", db, postCommand(key+"tx", "Publish", publicPost), postCommand(key+"tx", "Publish", privatePost))
			wantDecidedBy(t, "2", db, postCommand(key, "Archive", ""))
			// Only build 2 can read the entity now.
			wantDecidedBy(t, "2", db, postCommand(key, "Publish", publicPost))
			wantDecidedBy(t, "2", db, postCommand(key, "Publish", publicPost), postCommand(key+"tx", "Publish", publicPost))
			_, err := db.Execute(t.Context(), postCommand(key, "Unknown", ""))
			wantErrorWith(t, err, "supported commands: Archive, Publish")
			_, err = db.Execute(t.Context(), postCommand(key, "Schedule", privatePost))
			noError(t, err)
		})
		reader := r.Client("n3")
		r.throughEachNode(5, func(_ *testcluster.Node, _ gestav1.EntitiesClient, key string) {
			for _, target := range []string{key + "action", key + "timer"} {
				eventuallyEqual(t, "the build that decided for "+target, "2", func() string {
					events := reader.Read(t.Context(), client.StreamScope("post", target), client.ReadOptions{})
					defer events.Close()
					e, err := events.Next()
					if err != nil {
						return err.Error()
					}
					return string(e.Data)
				})
			}
		})
	})
}

// Only build 1 declares the command's field, and only build 2 reads the entity. Their nodes must not refer to each other.
func TestRemovedFieldWithNewEvent(t *testing.T) {
	runBuildRollout(t, func(t *testing.T, r *buildRollout) {
		r.stopNew()
		next := newRawBuild(2)
		next.kind.Commands[0].Fields.Paths = []string{"private"}
		next.attach(t, r.Node("n2"))
		r.throughEachNode(2, func(_ *testcluster.Node, db gestav1.EntitiesClient, key string) {
			wantDecidedBy(t, "2", db, postCommand(key, "Archive", ""))
			wantDecidedBy(t, "2", db, postCommand(key, "Publish", publicPost))
			wantDecidedBy(t, "2", db, postCommand(key, "Publish", publicPost), postCommand(key+"tx", "Publish", publicPost))
		})
	})
}

func TestStateReadsFindTheirVersion(t *testing.T) {
	runBuildRollout(t, func(t *testing.T, r *buildRollout) {
		r.throughEachNode(4, func(n *testcluster.Node, db gestav1.EntitiesClient, key string) {
			for _, version := range []uint32{1, 2} {
				command := postCommand(key, "Publish", publicPost)
				command.ReturnState = true
				command.StateVersion = &version
				wantDecidedBy(t, fmt.Sprint(version), db, command)
			}
			wantDecidedBy(t, "2", db, postCommand(key+"archived", "Archive", ""))
			for _, c := range []struct {
				key              string
				version          uint32
				preferred, exact string
			}{{key, 1, "1", "1"}, {key, 2, "2", "2"}, {key + "archived", 1, "2", "unreadable"}, {key + "archived", 3, "2", "no_fitting_build"}} {
				s, err := db.State(t.Context(), &gestav1.StateRequest{Kind: "post", Key: c.key, StateVersion: &c.version})
				noError(t, err)
				if exact := exactState(t, n, c.key, c.version); string(s.State.Data) != c.preferred || exact != c.exact {
					t.Errorf("got %s and %s, want %+v", s.State.Data, exact, c)
				}
			}
		})
	})
}

func TestFieldOfLostBuild(t *testing.T) {
	runBuildRollout(t, func(t *testing.T, r *buildRollout) {
		strict := func(key, id string) *gestav1.ExecuteRequest {
			command := postCommand(key, "Publish", privatePost)
			command.Strict = true
			command.Id = id
			return command
		}
		r.throughEachNode(1, func(_ *testcluster.Node, db gestav1.EntitiesClient, key string) {
			wantDecidedBy(t, "2", db, strict(key, "before"))
		})
		r.Crash("n2")
		r.awaitVersions(1)
		r.throughEachNode(1, func(_ *testcluster.Node, db gestav1.EntitiesClient, key string) {
			_, err := db.Execute(t.Context(), strict(key, "after"))
			wantErrorWith(t, err, `"private" would be dropped`)
			_, err = db.Transact(t.Context(), postTransaction(key, postCommand(key, "Publish", publicPost), strict(key, "")))
			wantErrorWith(t, err, "commands[1]: no attached build")
			wantDecidedBy(t, "2", db, strict(key, "before"))
			wantDecidedBy(t, "1", db, postCommand(key, "Publish", `{"csrf":1,"private":true}`))
			wantDecidedBy(t, "1", db, postCommand(key, "Publish", `{"csrf":1}`))
		})
		const cause = `command Publish of post was decided without the field %q, which build "1" does not declare`
		r.awaitCause("command_field_dropped", fmt.Sprintf(cause+"; "+cause, "private", "csrf"))

		waited := make(chan error)
		db := gestav1.NewEntitiesClient(testcluster.DialGRPC(t, r.Node("n1").Addr()))
		go func() {
			_, err := db.Execute(t.Context(), strict("waiting", ""))
			waited <- err
		}()
		r.Await("the command waits", func() bool { return r.Node("n1").Gateway().EntityStats().Pending == 1 })
		newRawBuild(2).attach(t, r.Node("n3"))
		noError(t, <-waited)
	})
}

func TestOldBuildRestartsAndRollsBack(t *testing.T) {
	runBuildRollout(t, func(t *testing.T, r *buildRollout) {
		const cause = "not every attached build of post can serve all its entities: "
		const limit = "build 1 cannot read Archived version 0, which build 2 may write"
		r.awaitCause("rollback_limited", cause+limit)
		kinds, _, err := r.Client("n3").Kinds(t.Context(), "")
		noError(t, err)
		h := kinds[0].Handlers[1]
		got := fmt.Sprint(kinds[0].RollbackLimits, *h.StateVersion, h.StateReads, h.Events)
		if got != "["+limit+"] 2 [1] [{Archived [0]} {Published [0]}]" {
			t.Errorf("the list of kinds has %s", got)
		}

		db := gestav1.NewEntitiesClient(testcluster.DialGRPC(t, r.Node("n3").Addr()))
		wantDecidedBy(t, "2", db, postCommand("archived", "Archive", ""))
		r.Settle()
		r.stopOld()
		r.awaitCause("rollback_limited", "")
		_, err = newRawBuild(0).tryAttach(t, r.Node("n3"))
		wantErrorWith(t, err, "cannot read: Archived")
		old := newRawBuild(1)
		stopRestarted := old.attach(t, r.Node("n3"))

		stopRestarted()
		r.stopNew()
		r.awaitVersions()
		_, err = old.tryAttach(t, r.Node("n1"))
		wantErrorWith(t, err, "allow_unreadable")
		old.kind.AllowUnreadable = true
		old.attach(t, r.Node("n1"))
		wantDecidedBy(t, "1", db, postCommand("other", "Publish", publicPost))
		_, err = db.Execute(t.Context(), postCommand("archived", "Publish", publicPost))
		wantErrorWith(t, err, "all events of entity post/archived: Archived version 0")
		_, err = db.Transact(t.Context(), postTransaction("t", postCommand("archived", "Publish", publicPost)))
		wantErrorWith(t, err, "all events of entity post/archived: Archived version 0")
		r.awaitCause("rollback_limited", cause+"build 1 cannot read stored events: Archived version 0")
	})
}

// A build that stays attached is reported if a canary has left events that it cannot read.
func TestWithdrawnCanary(t *testing.T) {
	runBuildRollout(t, func(t *testing.T, r *buildRollout) {
		n := r.Node("n3")
		attached := n.Gateway().Deployment("post").LastAttach
		db := gestav1.NewEntitiesClient(testcluster.DialGRPC(t, n.Addr()))
		wantDecidedBy(t, "2", db, postCommand("archived", "Archive", ""))
		r.stopNew()
		r.awaitCause("rollback_limited", "not every attached build of post can serve all its entities: "+
			"build 1 cannot read stored events: Archived version 0")
		if n.Gateway().Deployment("post").LastAttach != attached {
			t.Error("the report counted as an attachment")
		}
	})
}

// A quarantine outlasts the processes and the node that caused it, and ends with the build.
func TestQuarantineHoldsOnEveryNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		r := &buildRollout{testCluster: newTestCluster(t, "n1", "n2", "n3")}
		r.Start()
		faulty := newRawBuild(1)
		for range 3 {
			faulty.attach(t, r.Node("n1"))
		}
		resize := postCommand("p", "Resize", "")
		_, err := gestav1.NewEntitiesClient(testcluster.DialGRPC(t, r.Node("n1").Addr())).Execute(t.Context(), resize)
		wantErrorWith(t, err, "quarantined")
		r.Stop("n1")
		stop := faulty.attach(t, r.Node("n2"))
		r.throughEachNode(1, func(_ *testcluster.Node, db gestav1.EntitiesClient, _ string) {
			_, err := db.Execute(t.Context(), resize)
			wantErrorWith(t, err, "quarantined")
		})
		if n := faulty.crashes.Load(); n != 2 {
			t.Errorf("%d processes crashed", n)
		}
		newRawBuild(2).attach(t, r.Node("n3"))
		stop()
		r.awaitVersions(2)
		r.throughEachNode(1, func(_ *testcluster.Node, db gestav1.EntitiesClient, _ string) { wantDecidedBy(t, "2", db, resize) })
	})
}

func TestStandaloneNodeKnowsItsHandlers(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		written := func() uint32 {
			_, version := n.Host().WrittenState("post")
			return version
		}
		changed := n.Gateway().DeploymentChanged()
		stop := newRawBuild(2).attach(t, n)
		<-changed
		if written() != 2 {
			t.Errorf("the host reports state version %d", written())
		}
		stop()
		n.Await("the host forgets the handler", func() bool { return written() == 0 })
	})
}
