package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/test/testcluster"
)

// typedItems is a node with a program that declares types, but does not use start.
type typedItems struct {
	t    *testing.T
	node *testcluster.Node
	db   *client.Client
}

func newTypedItems(t *testing.T) *typedItems {
	n := testcluster.StartNode(t, node.WithViews(viewnode.Start))
	return &typedItems{t, n, n.Client()}
}

func (s *typedItems) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// apply returns the notes.
func (s *typedItems) apply(text string) (notes string) {
	s.t.Helper()
	effects, _, err := s.db.Apply(s.t.Context(), []client.Declarations{{Text: []byte(text)}})
	s.must(err)
	for _, e := range effects {
		notes += strings.Join(e.Notes, "\n")
	}
	return notes
}

func (s *typedItems) wantText(got any, want string) {
	s.t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		s.t.Errorf("got %v, want it to contain %q", got, want)
	}
}

// itemKindWith declares a price, and one more field in the state and in each version of the event Saved.
func itemKindWith(stateField string, eventFields ...string) *gestav1.EntityKind {
	const schema = `{"type": "object", "additionalProperties": false,
		"properties": {%q: {"type": "string"}, "price": {"type": "string", "format": "decimal"}}}`
	saved := &gestav1.EventType{Name: "Saved", Schemas: map[uint32]string{}}
	for version, name := range eventFields {
		saved.Versions = append(saved.Versions, uint32(version))
		saved.Schemas[uint32(version)] = fmt.Sprintf(schema, name)
	}
	state := &gestav1.StateType{Name: "item", Version: uint32(len(eventFields)), Schema: fmt.Sprintf(schema, stateField)}
	return &gestav1.EntityKind{Name: "item", State: state, Events: []*gestav1.EventType{saved}}
}

// attach attaches a handler that answers no tasks, and waits for warnings that contain the given strings.
func (s *typedItems) attach(k *gestav1.EntityKind, wanted ...string) {
	s.t.Helper()
	stream, err := gestav1.NewRuntimeClient(testcluster.DialGRPC(s.t, s.node.Addr())).Attach(testcluster.Context(s.t))
	s.must(err)
	hello := &gestav1.Hello{Protocol: entity.Protocol, Service: "shop", Kinds: []*gestav1.EntityKind{k}}
	s.must(stream.Send(&gestav1.HandlerFrame{Hello: hello}))
	for {
		frame, err := stream.Recv()
		if err != nil {
			s.t.Fatalf("got %v, want warnings with %q", err, wanted)
		}
		wanted = slices.DeleteFunc(wanted, func(text string) bool { return strings.Contains(fmt.Sprint(frame.Warnings), text) })
		if len(wanted) == 0 {
			return
		}
	}
}

// failures returns the subjects of the findings that fail the rehearsal of a build.
func (s *typedItems) failures(k *gestav1.EntityKind) (subjects []string) {
	r, err := s.db.CheckBuild(s.t.Context(), &gestav1.CheckBuildRequest{Kind: k.Name, Declaration: k, Service: "shop"})
	s.must(err)
	for _, f := range r.Findings {
		if f.Fails {
			subject, _, _ := strings.Cut(f.Subject, ":")
			subjects = append(subjects, subject)
		}
	}
	slices.Sort(subjects)
	return subjects
}

// reports returns whether the status, the constraint's status and an owner's receipt report a conflict.
func (s *typedItems) reports(owner string) [3]bool {
	problems, err := s.db.Problems(s.t.Context())
	s.must(err)
	constraints, err := s.db.Constraints(s.t.Context(), "email")
	s.must(err)
	receipt, err := s.db.EraseOwner(s.t.Context(), "person", owner, client.EraseOwnerOptions{})
	s.must(err)
	return [3]bool{
		slices.ContainsFunc(problems, func(p client.Problem) bool { return p.Code == "expression_mismatch" }),
		len(constraints[0].Warnings) > 0,
		slices.Contains(receipt.WarningCodes, "expression_mismatch"),
	}
}

func TestRenamedFieldIsReportedToAnOldProgram(t *testing.T) {
	const resources = `{kind: topic, name: item, writers: handler}
---
{kind: unique, name: email, topic: item, value: '%s'}
---
{kind: ownership, name: person, topics: [{topic: item, owners: [%s]}]}
---
{kind: view, name: items, topic: item, columns: {owners: '[%[2]s]'}}`
	before := fmt.Sprintf(resources, "has(state.email) ? state.email : null", "data.by")
	after := fmt.Sprintf(resources, "has(state.email) ? state.email : state.login", "data.by, data.author")
	testcluster.Run(t, func(t *testing.T) {
		s := newTypedItems(t)
		renamed := itemKindWith("login", "by", "author")
		s.attach(itemKindWith("email", "by"))
		s.apply(before)
		if got := s.reports("ann"); got != [3]bool{} {
			t.Errorf("before the rename: got %v, want no reports", got)
		}
		if got, want := s.failures(renamed), []string{"ownership person", "unique email"}; !slices.Equal(got, want) {
			t.Errorf("the rehearsal fails for %q, want %q", got, want)
		}

		s.attach(renamed, "unique email", "ownership person", "view items")
		s.wantText(s.apply(before), "[data.by, data.author]")
		if got := s.reports("bob"); got != [3]bool{true, true, true} {
			t.Errorf("after the rename: got %v, want all reports", got)
		}

		s.apply(after)
		if got, failures := s.reports("eve"), s.failures(renamed); got != [3]bool{} || failures != nil {
			t.Errorf("after the remedy: got %v and %q, want no reports or failures", got, failures)
		}
		receipt, err := s.db.OwnerErasure(t.Context(), "person", "bob")
		s.must(err)
		s.wantText(receipt.WarningCodes, "expression_mismatch")
	})
}

func TestAmountsInStrings(t *testing.T) {
	const plain = "{kind: view, name: plain, topic: item, columns: {price: data.price}}"
	const listed = "{kind: view, name: listed, topic: item, columns: [price]}"
	testcluster.Run(t, func(t *testing.T) {
		s := newTypedItems(t)
		for _, price := range []string{"9.50", "20.00", "100.00"} {
			saved := client.Event{Type: "Saved", Data: fmt.Appendf(nil, `{"price": %q}`, price)}
			_, err := s.db.Append(t.Context(), client.Append{Topic: "item", Key: price, Events: []client.Event{saved}})
			s.must(err)
		}
		s.wantText(s.apply(plain), "type: decimal")
		s.wantText(s.apply(`{kind: view, name: sums, topic: item, columns: {twice: {type: decimal}},
			rules: [{create: true, set: {twice: data.price + data.price}}]}`), "double(data.price) + double(data.price)")
		_, _, err := s.db.Apply(t.Context(), []client.Declarations{{Text: []byte(listed)}})
		s.wantText(err, "columns.price")

		s.attach(itemKindWith("email", "by"))
		s.wantText(s.apply(plain), "type: decimal")
		s.apply(listed)
		for view, want := range map[string]string{"plain": "9.50", "listed": "100.00"} {
			result, err := s.db.Query(t.Context(), client.Query{SQL: "select key from " + view + " order by price desc limit 1"})
			s.must(err)
			s.wantText(result.Rows, want)
		}
	})
}

func TestMigrationMustNotBreakTheViewOfARunningBuild(t *testing.T) {
	const view = "{kind: view, name: items, topic: item, columns: [owner: '%s']}\n---\n"
	const schema = "{kind: schema, name: saved, topic: item, type: Saved, versions: {0: {json: {}}, 1: {json: {}, %s}}}"
	const bothNames, migration = "has(data.by) ? data.by : data.author", "migrate: {set: {author: data.by}, drop: [by]}"
	before, after := itemKindWith("email", "by"), itemKindWith("email", "by", "author")
	declare := func(k *gestav1.EntityKind, resources string) *gestav1.BuildDeclaration {
		files := []*gestav1.ResourceFile{{Text: []byte(resources)}}
		return &gestav1.BuildDeclaration{Service: "shop", Kinds: []*gestav1.EntityKind{k}, Files: files, Serves: true}
	}
	for _, c := range []struct {
		running, candidate *gestav1.BuildDeclaration
		fails              bool
	}{
		{declare(before, fmt.Sprintf(view, "data.by")), declare(after, fmt.Sprintf(view+schema, "data.author", migration)), true},
		{declare(before, fmt.Sprintf(view, "data.by")), declare(after, fmt.Sprintf(view+schema, bothNames, "")), false},
		{declare(after, fmt.Sprintf(view, bothNames)), declare(after, fmt.Sprintf(view+schema, "data.author", migration)), false},
	} {
		testcluster.Run(t, func(t *testing.T) {
			s := newTypedItems(t)
			builds := gestav1.NewBuildsClient(testcluster.DialGRPC(t, s.node.Addr()))
			start, err := builds.StartBuild(testcluster.Context(t), &gestav1.StartBuildRequest{Declaration: c.running})
			s.must(err)
			progress, err := start.Recv()
			s.must(err)
			s.attach(c.running.Kinds[0])
			for !progress.Ready {
				progress, err = start.Recv()
				s.must(err)
			}
			r, err := s.db.CheckStart(t.Context(), &gestav1.CheckStartRequest{Declaration: c.candidate})
			s.must(err)
			if slices.ContainsFunc(r.Findings, (*gestav1.BuildFinding).GetFails) != c.fails {
				t.Errorf("%s: got %v, want a failure: %t", c.candidate.Files[0].Text, r.Findings, c.fails)
			}
			if c.fails {
				s.wantText(r.Findings, "view items")
			}
		})
	}
}

func TestRenamedFieldIsFollowedIntoADerivedTopic(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := newTypedItems(t)
		s.attach(itemKindWith("email", "by"))
		s.apply("{kind: source, name: copies, topic: copy, events: {topic: item}}")
		s.apply("{kind: ownership, name: person, topics: [{topic: copy, owners: [data.by]}]}")
		s.wantText(s.failures(itemKindWith("email", "by", "author")), "ownership person")
	})
}
