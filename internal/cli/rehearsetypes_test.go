package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/entitycmd"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// typedBuild is a build of the kind item whose state is constant, so that folding causes no findings.
type typedBuild struct {
	started, webTier   bool
	version            uint32
	state, save, saved string // the properties of the state, the command Save and the event Saved
	data               string // the state, which is empty by default
	resources          string
	edit               func(*gestav1.EntityKind)
}

const (
	oneStage  = `"stage":{"enum":["draft"]}`
	twoStages = `"stage":{"enum":["draft","live"]}`
	noteField = `"note":{"type":"string"}`

	// A build with oneMember reads the second member as the first.
	cardMember = `{"properties":{"card":{"type":"string"}}}`
	oneMember  = `"by":` + cardMember
	twoMembers = `"by":{"anyOf":[` + cardMember + `,{"properties":{"iban":{"type":"string"}},"required":["iban"]}]}`
)

func closedObject(properties string) string {
	return `{"type":"object","additionalProperties":false,"properties":{` + properties + `}}`
}

// fieldsOf returns the names of properties, which the SDKs send in addition to a schema.
func fieldsOf(properties string) *gestav1.CommandFields {
	var byName map[string]any
	if err := json.Unmarshal([]byte("{"+properties+"}"), &byName); err != nil {
		panic(err)
	}
	return &gestav1.CommandFields{Paths: slices.Sorted(maps.Keys(byName))}
}

func addArchived(k *gestav1.EntityKind) {
	k.Events = append(k.Events, &gestav1.EventType{Name: "Archived", Schemas: map[uint32]string{0: closedObject("")}})
}

func ignoreArchived(k *gestav1.EntityKind) { k.Ignored = []*gestav1.EventType{{Name: "Archived"}} }

func renameSave(k *gestav1.EntityKind) { k.Commands[0].Name = "Store" }

// declareOnlyNames imitates an SDK of release 0.5, whose command and event have the field note.
func declareOnlyNames(k *gestav1.EntityKind) {
	fields := fieldsOf(noteField)
	k.State.Schema = ""
	k.Commands[0] = &gestav1.CommandType{Name: "Save", Fields: fields}
	k.Events[0] = &gestav1.EventType{Name: "Saved", Fields: map[uint32]*gestav1.CommandFields{0: fields}}
}

// run starts and serves the build until ctx is done.
func (b typedBuild) run(ctx context.Context, conn *grpc.ClientConn) error {
	k := &gestav1.EntityKind{
		Name:     "item",
		State:    &gestav1.StateType{Name: "item", Version: b.version, Schema: closedObject(b.state)},
		Commands: []*gestav1.CommandType{{Name: "Save", Schema: closedObject(b.save)}},
		Events:   []*gestav1.EventType{{Name: "Saved", Schemas: map[uint32]string{0: closedObject(b.saved)}}},
	}
	k.Commands[0].Fields = fieldsOf(b.save)
	k.Events[0].Fields = map[uint32]*gestav1.CommandFields{0: fieldsOf(b.saved)}
	if b.edit != nil {
		b.edit(k)
	}
	hello := &gestav1.Hello{Protocol: entity.Protocol, Service: "blog", Build: "1", Kinds: []*gestav1.EntityKind{k}, Started: b.started}
	if b.started {
		d := &gestav1.BuildDeclaration{Service: hello.Service, Kinds: hello.Kinds, Serves: !b.webTier}
		if b.resources != "" {
			d.Files = []*gestav1.ResourceFile{{Name: "app.yaml", Text: []byte(b.resources)}}
		}
		start, err := gestav1.NewBuildsClient(conn).StartBuild(ctx, &gestav1.StartBuildRequest{Declaration: d})
		if err == nil {
			_, err = start.Recv()
		}
		if err != nil || b.webTier {
			return err
		}
	}
	stream, err := gestav1.NewRuntimeClient(conn).Attach(ctx)
	if err != nil {
		return err
	}
	err = stream.Send(&gestav1.HandlerFrame{Hello: hello})
	for err == nil {
		var frame *gestav1.ServerFrame
		frame, err = stream.Recv()
		for _, t := range frame.GetTasks() {
			data := []byte(cmp.Or(b.data, "{}"))
			state := &gestav1.EntityState{Type: "item", Version: b.version, Data: data, Revision: t.Revision}
			err = stream.Send(&gestav1.HandlerFrame{Results: []*gestav1.Result{{TaskId: t.Id, Revision: t.Revision, State: state}}})
		}
	}
	return err
}

// connect runs the build against an address, and returns a function that stops it.
func (b typedBuild) connect(t testing.TB, addr string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	conn := testcluster.DialGRPC(t, addr)
	var running sync.WaitGroup
	running.Go(func() { t.Log("the build has ended:", b.run(ctx, conn)) })
	return func() {
		cancel()
		running.Wait()
	}
}

// deployTyped replaces the running build.
func (b *blog) deployTyped(build typedBuild) {
	awaitBuilds := func(want int) {
		testkit.Eventually(b.TB, fmt.Sprint(want, " builds are attached"), func() bool {
			r, err := b.db.CheckBuild(b.Context(), &gestav1.CheckBuildRequest{Kind: "item", Declaration: &gestav1.EntityKind{Name: "item"}})
			return err == nil && len(r.StateVersions) == want && !r.Scanning
		})
	}
	b.detach()
	awaitBuilds(0)
	b.detach = build.connect(b.TB, b.addr)
	awaitBuilds(1)
}

// rehearseTyped checks the findings of a rehearsal, and returns its output. In want, ! marks the failing ones.
func (b *blog) rehearseTyped(build typedBuild, want string, waivers ...string) string {
	b.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	b.must(nil, err)
	defer build.connect(b.TB, l.Addr().String())()
	var out strings.Builder
	err = entitycmd.Rehearse(&command.App{Env: command.Env{Out: &out, Err: io.Discard}, Ctx: b.Context()}, b.db, l, waivers)
	b.Log(&out)
	var got []string
	for line := range strings.Lines(out.String()) {
		var report struct{ Findings []*gestav1.BuildFinding }
		b.must(nil, json.Unmarshal([]byte(line), &report))
		for _, f := range report.Findings {
			if f.Fails {
				f.Type += "!"
			}
			if f.Type != "new" && f.Type != "note" {
				got = append(got, f.Type)
			}
		}
	}
	if strings.Join(got, " ") != want || (err != nil) != strings.Contains(want, "!") {
		b.Errorf("got the findings %q and the error %v, want %q", got, err, want)
	}
	return out.String()
}

func (b *blog) wantText(output, text string) {
	b.Helper()
	if !strings.Contains(output, text) {
		b.Errorf("the output lacks %q", text)
	}
}

func TestRehearsalOfDeclaredTypes(t *testing.T) {
	type build = typedBuild
	b := newBlog(t)
	b.must(b.db.CreateTopic(t.Context(), "item"))
	for _, c := range []struct {
		name                 string
		running, candidate   build
		wantOld, wantStarted string
	}{
		{"no change", build{saved: oneStage}, build{saved: oneStage}, "", ""},
		{"new state field", build{}, build{state: noteField}, "state_type!", "state_type!"},
		{"retyped state field", build{state: noteField}, build{state: `"note":{"type":"integer"}`}, "state_type!", "state_type!"},
		{"wider state field", build{state: oneStage}, build{state: twoStages}, "state_type", "state_type!"},
		{"new state version", build{}, build{version: 1, state: noteField}, "", ""},
		{"new event field", build{}, build{saved: noteField}, "ignored", "state_type!"},
		{"new event field and version", build{}, build{version: 1, saved: noteField}, "ignored", ""},
		{"wider event", build{saved: oneStage}, build{saved: twoStages}, "", "new_event!"},
		{"narrower event", build{saved: twoStages}, build{saved: oneStage}, "old_event", "event_type!"},
		{"new member of a union", build{saved: oneMember}, build{version: 1, saved: twoMembers}, "", "new_event!"},
		{"new event", build{}, build{edit: addArchived}, "", "new_event!"},
		{"removed event", build{edit: addArchived}, build{}, "old_event", "old_event!"},
		{"formerly ignored event", build{edit: ignoreArchived}, build{edit: addArchived}, "", "state_type!"},
		{"wider command", build{save: oneStage}, build{save: twoStages}, "", ""},
		{"narrower command", build{save: twoStages}, build{save: oneStage}, "removed", "removed!"},
		{"removed command field", build{save: noteField}, build{}, "removed", "removed!"},
		{"removed command", build{}, build{edit: renameSave}, "removed", "removed!"},
		{"opaque field", build{state: noteField}, build{state: `"note":{}`}, "unchecked", "unchecked"},
		{"refined field", build{save: `"note":{"type":"string","x-refined":true}`}, build{save: noteField}, "unchecked", "unchecked"},
		{
			"untyped build", build{edit: declareOnlyNames}, build{state: noteField},
			"removed ignored unchecked", "state_type! removed! unchecked unchecked",
		},
	} {
		t.Log(c.name)
		b.deployTyped(c.running)
		b.rehearseTyped(c.candidate, c.wantOld)
		c.candidate.started = true
		b.rehearseTyped(c.candidate, c.wantStarted)
	}
}

func TestRehearsalOfAWaivedChangeAndItsRollback(t *testing.T) {
	b := newBlog(t)
	b.must(b.db.CreateTopic(t.Context(), "item"))
	first := typedBuild{started: true, saved: oneStage}
	second := typedBuild{started: true, version: 1, saved: twoStages + "," + noteField}
	b.deployTyped(first)
	b.wantText(b.rehearseTyped(second, "new_event!", "item", "item.*", "item.Save"), "--allow-change item.Saved")
	b.wantText(b.rehearseTyped(second, "new_event", "item.Saved"), `"rollback":"limited"`)

	b.deployTyped(second)
	b.rehearseTyped(first, "old_event!")
	b.rehearseTyped(first, "old_event", "item.Saved")
	stored := client.Event{Type: "Saved", ContentType: "application/json", Data: []byte(`{"stage":"live","note":""}`)}
	b.must(b.db.Append(t.Context(), client.Append{Topic: "item", Key: "a", Events: []client.Event{stored}}))
	b.rehearseTyped(second, "")
	b.wantText(b.rehearseTyped(first, "old_event unchecked unchecked", "item.Saved"), "undeclared field note")

	b.deployTyped(first)
	first.state = noteField
	b.wantText(b.rehearseTyped(first, "state_type! unchecked unchecked"), "set the state version to 2")
}

func TestRehearsalOfResources(t *testing.T) {
	b := newBlog(t)
	const view = "{kind: view, name: notes, topic: item, types: [Saved], columns: {note: {value: data.note, type: text}}}"
	b.wantText(b.rehearseTyped(typedBuild{started: true, webTier: true}, ""), `"service":"blog","result":"passed"`)
	b.rehearseTyped(typedBuild{started: true, webTier: true, resources: view}, "unknown_field!")
	b.rehearseTyped(typedBuild{started: true, resources: "{kind: nonsense}"}, "refused!")
	const badSummary = "{kind: view, name: notes, topic: item, summaries: {all: {sql: 'select max(revision) as n from notes'}}}"
	b.wantText(b.rehearseTyped(typedBuild{started: true, resources: badSummary}, "refused!"), "summaries.all")

	build := typedBuild{started: true, state: noteField, saved: noteField, resources: view}
	b.deployTyped(build)
	build.edit = addArchived
	b.wantText(b.rehearseTyped(build, "new_event ignored", "item.Archived"), "view notes")

	b.apply("{kind: unique, name: note, topic: item, where: has(state.note), value: state.note}")
	b.wantText(b.rehearseTyped(typedBuild{version: 1, saved: noteField}, "version_not_covered!"), "unique note")
}

func TestRehearsalOfPendingTimers(t *testing.T) {
	b := newBlog(t)
	b.deploy("reminders")
	payload := client.Payload{Data: []byte(`{"text":"soon"}`)}
	b.must(b.db.Execute(t.Context(), client.Command{Kind: "reminder", Key: "a", Name: "Schedule", Payload: payload}))
	for properties, want := range map[string]int{`"text":{"enum":["soon"]}`: 0, `"text":{"enum":["now"]}`: 1, noteField: 1} {
		k := &gestav1.EntityKind{Name: "reminder", Commands: []*gestav1.CommandType{{Name: "Remind", Schema: closedObject(properties)}}}
		var checked *gestav1.CheckBuildResponse
		testkit.Eventually(t, "the scan has ended", func() bool {
			var err error
			checked, err = b.db.CheckBuild(t.Context(), &gestav1.CheckBuildRequest{Kind: k.Name, Declaration: k, Started: true})
			return err == nil && !checked.Scanning
		})
		got := 0
		for _, f := range checked.Findings {
			if f.Type == "pending" && f.Fails && f.Waiver == "reminder.Remind" {
				got++
			}
		}
		if got != want {
			t.Errorf("%s: got %v, want %d pending", properties, checked.Findings, want)
		}
	}
}
