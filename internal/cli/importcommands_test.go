package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/importcmd"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

type member struct {
	Email  string `json:"email"`
	Zip    string `json:"zip,omitempty"`
	Active bool   `json:"active,omitempty"`
}

// memberKind stores each command as its event. It rejects the address "bad", and ignores the address "idle".
func memberKind() *client.Entity[member, member, member] {
	return &client.Entity[member, member, member]{
		Kind:     "member",
		Commands: client.Commands[member]{"Register": {}},
		Events:   client.Events[member]{"Registered": {0: {}}},
		Decide: func(_, c member, _ *client.About) (client.Decision[member], error) {
			switch c.Email {
			case "bad":
				return client.Decision[member]{}, client.Reject("bad_email", "not an address")
			case "idle":
				return client.Decision[member]{}, nil
			}
			return client.Decision[member]{Events: []member{c}}, nil
		},
		Fold: func(_, e member) member { return e },
	}
}

// importFixture runs imports into the topic member.
type importFixture struct {
	*testing.T
	node  *testcluster.Node
	db    *client.Client
	flags []string // added to every import
}

func newImportFixture(t *testing.T, n *testcluster.Node) *importFixture {
	return &importFixture{T: t, node: n, db: n.Client()}
}

func onImportFixture(t *testing.T, test func(*importFixture)) {
	testcluster.Run(t, func(t *testing.T) {
		n := newTestNode(t)
		n.Config.Limits.IDWindow = time.Minute
		n.Start()
		test(newImportFixture(t, n))
	})
}

func (f *importFixture) must(_ any, err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// start starts a build that is attached to a node.
func (f *importFixture) start(n *testcluster.Node, build, resources string, kind client.Kind) *client.Client {
	f.Helper()
	options := client.Options{Addrs: []string{n.Addr()}, Dial: testkit.Dialer(f.T)}
	service := client.Service{Name: "club", Build: build, Kinds: []client.Kind{kind}}
	db, err := client.Start(f.Context(), options, service, client.WithResources(resources))
	f.must(nil, err)
	f.Cleanup(func() { db.Close() })
	return db
}

func (f *importFixture) apply(yaml string) {
	f.Helper()
	mustRun(f.T, false, strings.NewReader(yaml), "apply", "-", "--addr", f.node.Addr())
}

func (f *importFixture) args(flags string) []string {
	return append(strings.Fields("import - --topic member -o json --addr "+f.node.Addr()+" "+flags), f.flags...)
}

// run imports the input, and checks the exit code and that standard error has some messages.
func (f *importFixture) run(input, flags string, wantCode int, texts ...string) (totals importcmd.Totals, notes string) {
	f.Helper()
	o := runCommand(f.T, false, strings.NewReader(input), f.args(flags)...)
	if o.code != wantCode {
		f.Fatalf("import %s: got exit code %d, want %d\n%s", flags, o.code, wantCode, o.err)
	}
	for _, text := range texts {
		if !strings.Contains(o.err, text) {
			f.Errorf("import %s: the output lacks %q:\n%s", flags, text, o.err)
		}
	}
	if o.code == 0 && !strings.Contains(flags, "--preview") {
		f.must(nil, json.Unmarshal([]byte(o.out), &totals))
	}
	return totals, o.err
}

// expectTotals runs an import that must succeed with the given numbers of lines.
func (f *importFixture) expectTotals(input, flags string, added, known, skipped int, texts ...string) {
	f.Helper()
	got, notes := f.run(input, flags, 0, texts...)
	if got.New != int64(added) || got.Known != int64(known) || got.Skipped != int64(skipped) {
		f.Errorf("import %s: got %+v, want %d new, %d known and %d skipped\n%.2000s", flags, got, added, known, skipped, notes)
	}
}

// expectStored checks the data of the topic's events, which are concatenated for each key.
func (f *importFixture) expectStored(want map[string]string) {
	f.Helper()
	got := map[string]string{}
	for e, err := range f.db.Read(f.Context(), client.TopicScope("member"), client.ReadOptions{}).All() {
		f.must(nil, err)
		got[e.Key] += string(e.Data)
	}
	if !maps.Equal(got, want) {
		f.Errorf("got the events %.1000s, want %.1000s", fmt.Sprint(got), fmt.Sprint(want))
	}
}

const (
	asCommands  = "--command Register --key-from data.id --yes"
	uniqueEmail = "{kind: unique, name: email, topic: member, value: state.email}"
)

func TestImportCommandsAgainstModel(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		f.start(f.node, "1", "", memberKind())
		random := rand.New(rand.NewPCG(1, 2))
		input, want := "id,email\n", map[string]string{}
		known, skipped := 0, 0
		for range 1500 {
			// Neighboring rows often have the same key, so that they would be in flight together.
			key := fmt.Sprint("m", len(want)+random.IntN(2))
			email := []string{"a", "b", "bad", "idle"}[random.IntN(4)]
			input += key + "," + email + "\n"
			data := `{"email":"` + email + `"}`
			switch {
			case want[key] == data:
				known++
			case want[key] != "" || email == "bad" || email == "idle":
				skipped++
			default:
				want[key] = data
			}
		}
		f.expectTotals(input, asCommands+" --on-error skip", len(want), known, skipped)
		f.expectStored(want)
		f.expectTotals(input, asCommands+" --on-error skip", 0, len(want)+known, skipped)
		f.expectStored(want)
	})
}

func TestImportCommandsAfterDeduplicationWindow(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		f.start(f.node, "1", uniqueEmail, memberKind())
		f.expectTotals("id,email,zip\nann,a,\nbob,b,01067\n", asCommands, 2, 0, 0)
		first, err := f.db.Read(f.Context(), client.StreamScope("member", "ann"), client.ReadOptions{Limit: 1}).Next()
		f.must(nil, err)
		if first.Metadata["imported"] != "true" {
			f.Errorf("got the metadata %v, want imported=true", first.Metadata)
		}
		time.Sleep(time.Hour)
		f.expectTotals("id,email\ncy,c\n", asCommands, 1, 0, 0) // advances the recorded time
		again := client.Command{Kind: "member", Key: "ann", Name: "Register", ID: first.Metadata["causation_id"], Expect: client.None()}
		again.Payload.Data = first.Data
		if _, err := f.db.Execute(f.Context(), again); client.CodeOf(err) != client.CodeConflict {
			f.Fatalf("got %v, want a conflict, because the server has forgotten the command", err)
		}

		f.expectTotals("zip;email;id\n01067;b;bob\n;a;ann\n", asCommands, 0, 2, 0)
		f.expectTotals(`{ "zip": "01067", "id": "bob", "email": "b" }`, asCommands, 0, 1, 0)
		f.run("id,email\nann,other\n", asCommands, 2, "line 2", "member/ann already exists")
		f.expectTotals("id,email\ndee,a\n", asCommands+" --on-error skip", 0, 0, 1, "unique constraint")
		f.expectStored(map[string]string{"ann": `{"email":"a"}`, "bob": `{"email":"b","zip":"01067"}`, "cy": `{"email":"c"}`})
	})
}

func TestImportCommandsResumes(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		build := f.start(f.node, "1", "", memberKind())
		var lines []string
		want := map[string]string{}
		for i := range 900 {
			lines = append(lines, fmt.Sprintf(`{"id":%d,"email":"e%[1]d"}`+"\n", i))
			want[fmt.Sprint(i)] = fmt.Sprintf(`{"email":"e%d"}`, i)
		}
		in, out := io.Pipe()
		defer out.Close()
		ctx, interrupt := context.WithCancel(f.Context())
		defer interrupt()
		exited := make(chan int, 1)
		go func() { exited <- Run(ctx, f.args(asCommands), testEnvironment(f.T, in, io.Discard, io.Discard)) }()
		write := func(lines []string) { f.must(io.WriteString(out, strings.Join(lines, ""))) }
		awaitEvents := func(n uint64) {
			f.node.Await("the events are stored", func() bool {
				topic, _ := f.db.Topic(f.Context(), "member")
				return topic.Events >= n
			})
		}
		write(lines[:300])
		awaitEvents(300)
		f.must(nil, build.Close())
		write(lines[300:400])
		time.Sleep(5 * time.Minute) // the import waits for a handler
		f.start(f.node, "1", "", memberKind())
		awaitEvents(400)
		write(lines[400:600])
		interrupt()
		if code := <-exited; code == 0 {
			f.Error("the interrupted import succeeded")
		}
		if got, _ := f.run(strings.Join(lines, ""), asCommands, 0); got.Known < 400 || got.New+got.Known != 900 {
			f.Errorf("got %+v, want at least 400 of 900 lines known", got)
		}
		f.expectStored(want)
	})
}

func TestImportCommandsChecksBeforeSending(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		const input = "id,email\nann,a\nbob,b\n"
		f.run(input, asCommands, 4, "no handler")
		f.start(f.node, "1", "", memberKind())
		f.apply(`{kind: subscription, name: welcome, topic: member}
---
{kind: subscription, name: quiet, topic: member, where: "!has(metadata.imported)"}
---
{kind: subscription, name: crm, topic: "m*", types: [Registered], where: "key != ''", to: {entity: {kind: lead, key: key, command: Add}}}
---
{kind: subscription, name: unrelated, topic: other}`)
		subscriptions := []string{
			"subscription welcome will receive these events, unless it has: where: '!has(metadata.imported)'",
			"subscription quiet will skip", "subscription crm will receive these events if they match its filter (types: [Registered], where:",
		}
		_, notes := f.run(input, "--command Register --key-from data.id", 2, append(subscriptions, "2 commands would be sent; add --yes")...)
		if strings.Contains(notes, "unrelated") {
			f.Errorf("a subscription to another topic is listed:\n%s", notes)
		}
		f.run(input, asCommands+" --preview", 0, subscriptions...)
		f.run(input, asCommands+" --command Join", 2, "supported commands: Register")
		f.run(input, asCommands+" --type Registered", 2, "cannot be combined")
		f.run(input, "--command Register --yes", 2, "--key-from")
		f.run("id,email,nick\nann,a,\nbob,b,B\n", asCommands+" --on-error skip", 4, `"nick"`)
		f.run(`{"id":"ann","email":"a","nick":"A"}`, asCommands+" --on-error skip", 4, `"nick"`, "must be a field of the command")
		f.run("id,email,zip\nann,a,20095\nbob,b,\n", asCommands, 2, "--column zip=text")
		f.expectTotals("id,email,zip\ncy,c,20095\n", asCommands+" --on-error skip", 0, 0, 1, "--column zip=text")
		f.run("id,email,active\nann,a,t\n", asCommands, 2, "--column active=boolean")
		f.run("{\n"+`{"id":"bob","email":"b"}`, asCommands, 2, "line 1")
		f.expectStored(map[string]string{})

		f.expectTotals("id,email,zip,active\nann,a,20095,t\nbob,b,,f\n", asCommands+" --column zip=text --column active=boolean", 2, 0, 0)
		f.expectStored(map[string]string{"ann": `{"email":"a","zip":"20095","active":true}`, "bob": `{"email":"b"}`})
	})
}

func TestImportCommandsWithoutStart(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		stop := testcluster.Serve(f.T, f.db, client.Service{Name: "club", Kinds: []client.Kind{memberKind()}})
		f.run("id,email,nick\nann,a,A\n", asCommands, 4, `"nick"`) // this handler would drop the field
		stop()

		type data = json.RawMessage
		testcluster.Serve(f.T, f.db, client.Service{Name: "club", Kinds: []client.Kind{&client.Entity[data, data, data]{
			Kind:     "member",
			Commands: client.Commands[data]{"Register": nil},
			Events:   client.Events[data]{"Registered": {0: nil}},
			Decide: func(_, c data, _ *client.About) (client.Decision[data], error) {
				return client.Decision[data]{Events: []data{c}}, nil
			},
			Fold: func(_, e data) data { return e },
		}}})
		f.expectTotals("id,email,nick\nann,a,A\nbob,b,\n", asCommands, 2, 0, 0)
		f.expectStored(map[string]string{"ann": `{"email":"a","nick":"A"}`, "bob": `{"email":"b"}`})
	})
}

func TestImportReportsAnExistingEntityThatNoBuildReads(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		f.start(f.node, "1", openTopic, memberKind())
		f.expectTotals("id,email\nann,a\n", "--type Imported --key-from data.id", 1, 0, 0)
		f.expectTotals("id,email\nann,a\nbob,b\n", asCommands+" --on-error skip --timeout 1m", 1, 0, 1, "member/ann already exists")
	})
}

func TestImportCountsARetriedCommandAsNew(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		kind := memberKind()
		decide := kind.Decide
		kind.Decide = func(s, c member, about *client.About) (client.Decision[member], error) {
			time.Sleep(3 * time.Second) // longer than the first attempt
			return decide(s, c, about)
		}
		f.start(f.node, "1", "", kind)
		f.expectTotals("id,email\nann,a\n", asCommands, 1, 0, 0)
		f.expectTotals("id,email\nann,a\n", asCommands, 0, 1, 0)
	})
}
