package constraint_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/claim"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	memberTopic = "{kind: topic, name: member, writers: handler}"
	uniqueEmail = `{kind: unique, name: email, topic: member, where: 'state.email != ""', value: state.email.lower()}`
	uniqueNick  = `{kind: unique, name: nick, topic: member, value: state.nick}`
)

// member is both the state of the entity and its only event.
type member struct {
	Email string `json:"email"`
	Nick  string `json:"nick,omitempty"`
}

// change replaces the state of a member, or of the member To through an action.
type change struct {
	member
	To     string
	Delete bool
}

func members() *client.Entity[member, any, member] {
	return &client.Entity[member, any, member]{
		Kind: "member", NewLife: true, Sends: []string{"member"},
		Commands: client.Commands[any]{"Change": change{}, "Failed": client.ActionFailure{}},
		Events:   client.Events[member]{"Changed": {0: {}}},
		Fold:     func(_, e member) member { return e },
		Decide: func(s member, command any, _ *client.About) (d client.Decision[member], err error) {
			switch c, isChange := command.(change); {
			case !isChange:
				failure := command.(client.ActionFailure)
				s.Nick = failure.Code + " " + failure.Details["constraint"]
			case c.To != "":
				d.Actions = []client.Action{client.Send("member", c.To, "Change", change{member: c.member}).OnFailure("Failed")}
			default:
				d.Reply = s.Email
				d.Delete = c.Delete
				s = c.member
			}
			d.Events = []member{s}
			return d, nil
		},
	}
}

type fixture struct {
	*testing.T
	db *client.Client
}

// onNode runs a test with a standalone node that has the topic, but neither a handler nor a constraint.
func onNode(t *testing.T, test func(fixture, *testcluster.Node)) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t, node.WithShards(func(o *shard.Options) { o.Limits.SegmentBytes = 1 << 20 }))
		x := fixture{t, n.Client()}
		x.apply(memberTopic)
		test(x, n)
	})
}

func (x fixture) must(err error) {
	x.Helper()
	if err != nil {
		x.Fatal(err)
	}
}

func (x fixture) serve(db *client.Client, kind client.Kind) (stop func()) {
	x.Helper()
	stop, err := db.StartServing(x.Context(), client.Service{Name: "members", Kinds: []client.Kind{kind}})
	x.must(err)
	x.Cleanup(stop)
	return stop
}

func (x fixture) tryApply(text string, options ...client.ApplyOption) error {
	_, _, err := x.db.Apply(x.Context(), []client.Declarations{{Text: []byte(text)}}, options...)
	return err
}

func (x fixture) apply(resources ...string) {
	x.Helper()
	x.must(x.tryApply(strings.Join(resources, "\n---\n")))
}

func command(key string, c change) client.Command {
	payload, _ := client.PayloadOf(c)
	return client.Command{Kind: "member", Key: key, Name: "Change", Payload: payload}
}

// set executes assignments of the form KEY=EMAIL or KEY=EMAIL,NICK. Several form a transaction.
func (x fixture) set(assignments ...string) (err error) {
	var commands []client.Command
	for _, a := range assignments {
		key, values, _ := strings.Cut(a, "=")
		email, nick, _ := strings.Cut(values, ",")
		commands = append(commands, command(key, change{member: member{email, nick}}))
	}
	if len(commands) == 1 {
		_, err = x.db.Execute(x.Context(), commands[0])
	} else {
		_, err = x.db.Transact(x.Context(), client.Transaction{Commands: commands})
	}
	return err
}

func (x fixture) accepts(assignments ...string) {
	x.Helper()
	x.must(x.set(assignments...))
}

// rejects asserts that the assignments violate the constraint email, and write nothing.
func (x fixture) rejects(assignments ...string) error {
	x.Helper()
	key, _, _ := strings.Cut(assignments[0], "=")
	before, _ := x.db.Head(x.Context(), "member", key)
	err := x.set(assignments...)
	after, _ := x.db.Head(x.Context(), "member", key)
	r := client.RejectionOf(err)
	if r == nil || r.Code != client.NotUnique || r.Details["constraint"] != "email" || after.Revision != before.Revision {
		x.Fatalf("%v: got %v at revision %d, want a violation at revision %d", assignments, err, after.Revision, before.Revision)
	}
	return err
}

func (x fixture) status(name string) client.ConstraintStatus {
	x.Helper()
	all, err := x.db.Constraints(x.Context(), name)
	x.must(err)
	return all[0]
}

func (x fixture) await(name, state string) (s client.ConstraintStatus) {
	x.Helper()
	if !testkit.Poll(func() bool { s = x.status(name); return s.State == state }) {
		x.Fatalf("got %+v, want the state %s", s, state)
	}
	return s
}

func (x fixture) awaitProblem(code string, present bool) {
	x.Helper()
	testkit.Eventually(x.T, "a change of the problem "+code, func() bool {
		problems, err := x.db.Problems(x.Context())
		for _, p := range problems {
			if p.Code == code {
				return present
			}
		}
		return err == nil && !present
	})
}

// tags returns the tags of a member's newest claim event.
func (x fixture) tags(n *testcluster.Node, key string) (tags []string) {
	x.Helper()
	stream := claim.StreamKey([]byte("member"), []byte(key))
	r, err := n.Host().Local(1).Read(x.Context(), event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Unique), Key: []byte(stream)})
	x.must(err)
	defer r.Close()
	for {
		batch, err := r.Next(x.Context())
		if errors.Is(err, io.EOF) {
			return tags
		}
		x.must(err)
		for _, recorded := range batch.Events {
			var v eventwire.View
			x.must(eventwire.ViewRecorded(recorded, &v))
			tags = claim.Tags(&v)
		}
	}
}

// traces returns the forms in which files may contain a member's current address.
func (x fixture) traces(n *testcluster.Node, key, email string) [][]byte {
	tag := []byte(x.tags(n, key)[0])
	hash := index.TagHash(tag)
	return [][]byte{[]byte(email), tag, binary.BigEndian.AppendUint64(nil, hash), binary.AppendUvarint(nil, hash)}
}

// filesWith returns the files in a directory that contain any of the traces.
func filesWith(dir string, traces [][]byte) (found []string) {
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		content, _ := testcluster.ReadFile(path) // empty for a directory, or a file that was just removed
		for _, trace := range traces {
			if bytes.Contains(content, trace) {
				found = append(found, path)
			}
		}
		return nil
	})
	return found
}

// erase erases a member or some of its events, and waits for the receipts.
func (x fixture) erase(key string, events ...string) {
	x.Helper()
	_, err := x.db.Erase(x.Context(), "member", []string{key}, client.EraseOptions{Now: true, Events: events})
	x.must(err)
	testkit.Eventually(x.T, "the erasure is complete", func() bool {
		for e, err := range x.db.Erasures(x.Context(), "member") {
			if err != nil || e.State != "erased" {
				return false
			}
		}
		return true
	})
}
