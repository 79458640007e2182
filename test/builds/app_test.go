package builds

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testcluster"
)

const (
	emailView   = "{kind: view, name: users, topic: user, with_state: true, columns: [value: state.email]}"
	nickView    = "{kind: view, name: users, topic: user, with_state: true, columns: [value: state.nick]}"
	exactEmail  = "{kind: unique, name: email, topic: user, value: state.email}"
	foldedEmail = "{kind: unique, name: email, topic: user, value: state.email.lower()}"
)

// build is a build of the kind user. Its command stores an email address in an event. Each field of its state holds the
// field's name and the latest address, so a row shows which build and definition have computed it.
type build struct {
	service, event string
	version        uint32
	fields         []string
	resources      []string
	formerEvent    string // an event that it only reads
	sends          []string
	webTier        bool
	omitsEmpty     bool // an empty address removes the fields
	token          string
	suffix         string        // of each field's value
	delay          time.Duration // of each task, in virtual time
	misdeclares    string        // the key of an entity whose state has another version
}

func first(resources ...string) build {
	return build{service: "club", event: "Changed", version: 1, fields: []string{"email"}, resources: resources}
}

func second(resources ...string) build {
	return first(resources...).withState(2, "email", "nick")
}

func (b build) withState(version uint32, fields ...string) build {
	b.version, b.fields = version, fields
	return b
}

func (b build) asWebTier() build {
	b.webTier = true
	return b
}

func (b build) withToken(token string) build {
	b.token = token
	return b
}

func (b build) slowly() build {
	b.delay = 2 * time.Second
	return b
}

func objectSchema(fields ...string) string {
	var properties []string
	for _, name := range fields {
		properties = append(properties, fmt.Sprintf(`%q:{"type":"string"}`, name))
	}
	return `{"type":"object","additionalProperties":false,"properties":{` + strings.Join(properties, ",") + "}}"
}

func (b build) declaration() *gestav1.BuildDeclaration {
	kind := &gestav1.EntityKind{
		Name: "user", Sends: b.sends,
		State:    &gestav1.StateType{Name: "user", Version: b.version, Schema: objectSchema(b.fields...)},
		Commands: []*gestav1.CommandType{{Name: "Change", Schema: objectSchema("email")}},
		Events:   []*gestav1.EventType{{Name: b.event, Schemas: map[uint32]string{0: objectSchema("email")}}},
	}
	if b.formerEvent != "" {
		kind.Events = append(kind.Events, &gestav1.EventType{Name: b.formerEvent, Schemas: kind.Events[0].Schemas})
	}
	return &gestav1.BuildDeclaration{
		Service: b.service, Build: fmt.Sprint(b.version), Serves: !b.webTier, Kinds: []*gestav1.EntityKind{kind},
		Files: []*gestav1.ResourceFile{{Name: "app.yaml", Text: []byte(strings.Join(b.resources, "\n---\n"))}},
	}
}

// fold returns the state after an event, which does not depend on the earlier ones.
func (b build) fold(event []byte) *gestav1.EntityState {
	var e struct{ Email string }
	_ = json.Unmarshal(event, &e) // the initial state has no event
	state := map[string]string{}
	for _, name := range b.fields {
		if e.Email != "" || !b.omitsEmpty {
			state[name] = name + ":" + e.Email + b.suffix
		}
	}
	data, _ := json.Marshal(state)
	return &gestav1.EntityState{Type: "user", Version: b.version, ContentType: "application/json", Data: data}
}

func (b build) result(task *gestav1.Task, sessions map[uint64]*gestav1.EntityState) *gestav1.Result {
	state := sessions[task.Session]
	if task.Base == gestav1.TaskBase_TASK_BASE_COLD {
		state = b.fold(nil)
	}
	if task.Carried != nil {
		state = task.Carried
	}
	for _, e := range task.Events {
		state = b.fold(e.Event.Data)
	}
	if b.misdeclares != "" && task.Key == b.misdeclares {
		state.Version++
	}
	r := &gestav1.Result{TaskId: task.Id, Kept: task.Session != 0, Revision: task.Revision + uint64(len(task.Commands))}
	for _, c := range task.Commands {
		state = b.fold(c.Payload.Data)
		event := &gestav1.Event{Type: b.event, ContentType: "application/json", Data: c.Payload.Data}
		accepted := &gestav1.Acceptance{Events: []*gestav1.Event{event}}
		if c.ReturnState {
			accepted.State = state
		}
		r.Decisions = append(r.Decisions, &gestav1.Decision{Outcome: &gestav1.Decision_Acceptance{Acceptance: accepted}})
	}
	if task.WantState {
		r.State = state
	}
	sessions[task.Session] = state
	return r
}

// process is a running instance of a build. kill ends its calls without a goodbye.
type process struct {
	build
	t    *testing.T
	ctx  context.Context
	kill context.CancelFunc
	conn grpc.ClientConnInterface

	call            gestav1.Builds_StartBuildClient
	tables          string
	warnings, waits []string
}

func (b build) connect(t *testing.T, n *testcluster.Node) *process {
	p := &process{build: b, t: t, conn: testcluster.DialGRPC(t, n.Addr())}
	p.ctx, p.kill = context.WithCancel(testcluster.Context(t))
	if b.token != "" {
		p.ctx = metadata.AppendToOutgoingContext(p.ctx, "authorization", "Bearer "+b.token)
	}
	return p
}

// start runs all steps of a start.
func (b build) start(t *testing.T, n *testcluster.Node) *process {
	t.Helper()
	p := b.connect(t, n)
	must(t, p.apply(nil))
	p.finish()
	return p
}

// resume returns the process after it has reconnected to a node.
func (p *process) resume(n *testcluster.Node) *process {
	p.t.Helper()
	p.kill()
	next := p.connect(p.t, n)
	must(p.t, next.apply(&p.tables))
	next.finish()
	return next
}

func (p *process) send(resumed *string) (err error) {
	q := &gestav1.StartBuildRequest{Declaration: p.declaration(), Resumed: resumed}
	p.call, err = gestav1.NewBuildsClient(p.conn).StartBuild(p.ctx, q)
	return err
}

// apply calls StartBuild, and waits for its first response.
func (p *process) apply(resumed *string) error {
	if err := p.send(resumed); err != nil {
		return err
	}
	r, err := p.call.Recv()
	p.tables, p.warnings = r.GetTables(), r.GetWarnings()
	return err
}

func (p *process) finish() {
	p.t.Helper()
	if !p.webTier {
		p.attach()
	}
	must(p.t, p.awaitReady())
}

func (p *process) attach() {
	p.t.Helper()
	must(p.t, p.tryAttach(p.call != nil))
}

func (p *process) tryAttach(started bool) error {
	p.t.Helper()
	stream, err := gestav1.NewRuntimeClient(p.conn).Attach(p.ctx)
	must(p.t, err)
	d := p.declaration()
	hello := &gestav1.Hello{Protocol: 1, Service: d.Service, Build: d.Build, Kinds: d.Kinds, Started: started}
	must(p.t, stream.Send(&gestav1.HandlerFrame{Hello: hello}))
	if _, err = stream.Recv(); err != nil {
		return err
	}
	go func() {
		sessions := map[uint64]*gestav1.EntityState{}
		for frame, err := stream.Recv(); err == nil; frame, err = stream.Recv() {
			for _, task := range frame.Tasks {
				select {
				case <-time.After(p.delay):
				case <-p.ctx.Done():
				}
				results := []*gestav1.Result{p.result(task, sessions)}
				_ = stream.Send(&gestav1.HandlerFrame{Results: results, Credit: uint32(max(1, len(task.Commands)))})
			}
		}
	}()
	return nil
}

func (p *process) awaitReady() error {
	for {
		r, err := p.call.Recv()
		p.warnings = append(p.warnings, r.GetWarnings()...)
		if err != nil || r.Ready {
			return err
		}
		p.waits = append(p.waits, r.WaitingFor)
	}
}

// rehearse returns the findings of CheckStart that fail a rehearsal.
func (p *process) rehearse() (failures []string, err error) {
	r, err := gestav1.NewBuildsClient(p.conn).CheckStart(p.ctx, &gestav1.CheckStartRequest{Declaration: p.declaration()})
	for _, f := range r.GetFindings() {
		if f.Fails {
			failures = append(failures, f.Subject+"; "+f.Remedy)
		}
	}
	return failures, err
}

func (p *process) change(key, email string) error {
	payload := &gestav1.Payload{ContentType: "application/json", Data: fmt.Appendf(nil, `{"email":%q}`, email)}
	q := &gestav1.ExecuteRequest{Kind: "user", Key: key, Command: "Change", Payload: payload}
	_, err := gestav1.NewEntitiesClient(p.conn).Execute(p.ctx, q)
	return err
}

func (p *process) expectDuplicate(key, email string) {
	p.t.Helper()
	expectError(p.t, p.change(key, email), errs.Rejected, "unique")
}

// expectRows checks the values in the process's table on a node. A stale query does not wait for the table.
func (p *process) expectRows(n *testcluster.Node, stale bool, want ...string) {
	p.t.Helper()
	q := &gestav1.QueryRequest{Sql: "select value from users order by key", Tables: p.tables, Stale: stale}
	stream, err := gestav1.NewQueriesClient(testcluster.DialGRPC(p.t, n.Addr())).Query(p.ctx, q)
	must(p.t, err)
	var got []string
	for complete := false; !complete; {
		r, err := stream.Recv()
		must(p.t, err)
		for _, row := range r.Rows {
			got = append(got, row.Values[0].GetText())
		}
		got = append(got, r.Warnings...)
		complete = r.Complete
	}
	if !slices.Equal(got, want) {
		p.t.Errorf("build %d on node %s: got %q, want %q", p.version, n.Name, got, want)
	}
}
