package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	openTopic = "{kind: topic, name: member, writers: any}"
	asEvents  = "--type Registered --key-from data.id"
	// numericZip is an event that memberKind cannot decode.
	numericZip = `{"email":"a","zip":20095}`
	// noEmail is an event that the declared type of memberKind rejects, but that it can decode.
	noEmail = `{"email":null}`
)

// memberEvent returns a line with a CloudEvent. Its ID starts with the key and a slash.
func memberEvent(id, typ, data string, attributes ...string) string {
	key, _, _ := strings.Cut(id, "/")
	return fmt.Sprintf(`{"specversion":"1.0","source":"s","id":%q,"subject":%q,"type":%q,%s"data":%s}`+"\n",
		id, key, typ, strings.Join(append(attributes, ""), ","), data)
}

func registered(id, data string, attributes ...string) string {
	return memberEvent(id, "Registered", data, attributes...)
}

// expectNoWarning runs an import that must add some events without a warning.
func (f *importFixture) expectNoWarning(input, flags string, added int64) {
	f.Helper()
	if got, notes := f.run(input, flags, 0); got.New != added || strings.Contains(notes, "warning") {
		f.Errorf("got %+v, want %d new events and no warning:\n%.2000s", got, added, notes)
	}
}

func TestImportRefusesUnloadableEvents(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		f.start(f.node, "1", openTopic, memberKind())
		f.run("id,email,zip\nann,a,\nbob,b,20095\ncy,c,\n", asEvents, 2, "line 3", "member/bob", "--column NAME=text", "--unchecked")
		f.run(registered("bob/1", `"text"`, `"datacontenttype":"text/plain"`), "", 2, "member/bob")
		f.expectStored(map[string]string{"ann": `{"id":"ann","email":"a","zip":null}`})

		f.expectNoWarning(registered("extra/1", `{"email":"a","nick":1}`)+registered("readable/1", noEmail), "", 2)
		f.expectNoWarning(memberEvent("later/1", "Upgraded", numericZip)+registered("later/2", noEmail), "", 2)
		f.run(registered("later/3", numericZip), "", 2, "member/later")
		f.expectNoWarning(registered("unchecked/1", numericZip), "--unchecked", 1)
		f.expectTotals(registered("unchecked/1", numericZip), "", 0, 1, 0)
		f.expectTotals(registered("skip/1", numericZip), "--on-error skip", 1, 0, 0, "warning: line 1", "member/skip")
		f.expectTotals(registered("export/1", numericZip, `"gestarevision":1`), "", 1, 0, 0, "warning: line 1", "member/export")
		if _, err := f.db.State(f.Context(), "member", "readable"); err != nil {
			f.Errorf("an entity whose event has passed the check cannot be loaded: %v", err)
		}
	})
}

func TestImportChecksANewVersionOfARow(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		f.start(f.node, "1", openTopic, memberKind())
		const table = "id,email,zip\nbob,b,20095\n"
		f.expectNoWarning(table, asEvents+" --column zip=text", 1)
		f.run(table, asEvents+" --on-duplicate import", 2, "member/bob")
	})
}

func TestImportChecksOnlyForStartedBuilds(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		f.expectNoWarning(registered("ann/1", numericZip), "", 1)
		testcluster.Serve(f.T, f.db, client.Service{Name: "club", Kinds: []client.Kind{memberKind()}})
		f.expectNoWarning(registered("bob/1", numericZip), "", 1)
	})
}

func TestImportFoldsEventsOntoTheirStreams(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		kind := memberKind()
		kind.NewLife = true
		kind.Fold = func(s, e member) member { // an event without an address needs an active member
			if e.Email == "" && !s.Active {
				panic("inactive")
			}
			return e
		}
		f.start(f.node, "1", openTopic, kind)
		const active, inactive = `{"email":"a","active":true}`, `{"email":"a"}`
		f.run(registered("new/1", noEmail), "", 2, "inactive")
		// The earlier lines of a stream may be stored, in an earlier batch, or in the same batch.
		for _, distance := range []int{0, 1500} {
			key := fmt.Sprint("m", distance)
			var between strings.Builder
			for i := range distance {
				between.WriteString(registered(fmt.Sprint(key, "-", i, "/1"), inactive))
			}
			f.expectNoWarning(registered(key+"/1", active)+between.String()+registered(key+"/2", noEmail), "", int64(2+distance))
			f.expectNoWarning(registered(key+"/3", active), "", 1)
			f.run(registered(key+"/4", inactive)+between.String()+registered(key+"/5", noEmail), "", 2, fmt.Sprint("line ", 2+distance, " "))
		}
		f.run(registered("ann/1", active)+registered("ann/2", noEmail)+registered("ann/3", noEmail), "", 2, "line 3 ")
		f.expectNoWarning(registered("bob/1", active), "", 1)
		const deletion = `{"specversion":"1.0","source":"s","id":"bob/2","subject":"bob","type":"gesta.deleted"}` + "\n"
		f.run(deletion+registered("bob/3", noEmail), "", 2, "line 2 ", "inactive")
	})
}

func TestImportChecksWhatTypesCannotExpress(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		type visit struct {
			At    time.Time `json:"at"`
			Count int       `json:"count"`
			Note  any       `json:"note,omitempty"`
		}
		var folds atomic.Int64
		f.start(f.node, "1", openTopic, &client.Entity[member, member, visit]{
			Kind:     "member",
			Commands: client.Commands[member]{"Register": {}},
			Events:   client.Events[visit]{"Registered": {0: {}}},
			Decide: func(member, member, *client.About) (client.Decision[visit], error) {
				return client.Decision[visit]{}, nil
			},
			Fold: func(s member, _ visit) member {
				folds.Add(1)
				return s
			},
		})
		f.run("id,at\nann,2024-03-15 10:00:00\n", asEvents, 2, "member/ann")
		f.run("id,count\nann,2.0\n", asEvents, 2, "member/ann")
		f.expectNoWarning("id,at,count\nann,2024-03-15 10:00:00+01,2\n", asEvents, 1)
		if folds.Load() != 0 {
			f.Errorf("the handler has folded %d events, want none for data that fits its type", folds.Load())
		}

		const lines = 4000
		var notes strings.Builder
		for i := range lines {
			notes.WriteString(registered(fmt.Sprint(i, "/1"), `{"note":1}`))
		}
		f.run(notes.String()+registered("last/1", `{"count":"x"}`), "", 2, "member/last")
		if n := folds.Load(); n < 500 || n > lines/2 {
			f.Errorf("the handler has folded %d of %d events, want only the first ones", n, lines)
		}

		// The type becomes trusted between the fold that finds the failure and the one that confirms it.
		const localTime = `{"at":"2024-03-15T10:00:00"}`
		before, _, _ := strings.Cut(notes.String(), registered("600/1", `{"note":1}`))
		twice := registered("twice/1", `{"note":1}`) + registered("twice/2", localTime)
		f.run(strings.ReplaceAll(before, "/1", "/3")+twice, "", 2, "member/twice")

		// After a failure, the type is never trusted.
		input := registered("first/1", localTime) + strings.ReplaceAll(notes.String(), "/1", "/2") + registered("last/1", localTime)
		f.expectTotals(input, "--on-error skip", lines+2, 0, 0, "member/first", "member/last")
	})
}

func TestImportChecksMigratedEvents(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		kind := memberKind()
		kind.Events = client.Events[member]{"Registered": {1: {}}}
		f.start(f.node, "1", openTopic, kind)
		f.expectNoWarning(registered("undeclared/1", numericZip), "", 1)
		f.must(f.db.DeleteStream(f.Context(), "member", "undeclared", false))
		f.apply(`{kind: schema, name: registered, topic: member, type: Registered, versions: {0: {json: {type: object}},
  1: {json: {type: object}, migrate: {set: {email: data.mail, zip: string(data.zip)}, drop: [mail]}}}}`)
		f.expectNoWarning(registered("ann/1", `{"mail":"a","zip":20095}`), "", 1)
		f.run(registered("bob/1", `{"mail":5,"zip":20095}`), "", 2, "member/bob")
		f.run(registered("cy/1", `{"mail":"c","zip":{}}`), "", 2, "member/cy") // the migration fails
	})
}

// tolerantMemberKind is a build that reads any postal code.
func tolerantMemberKind() client.Kind {
	type tolerant struct {
		Email  string `json:"email"`
		Zip    any    `json:"zip,omitempty"`
		Active bool   `json:"active,omitempty"`
	}
	return &client.Entity[member, member, tolerant]{
		Kind:     "member",
		Commands: client.Commands[member]{"Register": {}},
		Events:   client.Events[tolerant]{"Registered": {0: {}}},
		Decide: func(member, member, *client.About) (client.Decision[tolerant], error) {
			return client.Decision[tolerant]{}, nil
		},
		Fold: func(_ member, e tolerant) member { return member{Email: e.Email} },
	}
}

func TestImportAsksEveryBuildOfACluster(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, "n1", "n2", "n3")
		c.Start()
		c.Add("n4").Config.Cluster.Join = c.Node("n1").Config.Cluster.PeerListen // no handler attaches to it
		c.Start("n4")
		for _, name := range []string{"n1", "n4"} {
			f := newImportFixture(t, c.Node(name))
			strict := f.start(c.Node("n2"), "1", openTopic, memberKind())
			f.expectTotals("id,email\nby-command-"+name+",a\n", asCommands, 1, 0, 0)
			f.expectNoWarning(registered(name+"/1", noEmail), "", 1)
			f.run(registered(name+"/2", numericZip), "", 2, "member/"+name)
			tolerant := f.start(c.Node("n3"), "2", openTopic, tolerantMemberKind())
			f.expectNoWarning(registered(name+"/2", numericZip), "", 1)
			f.run(registered(name+"/3", `{"email":5}`), "", 2, "member/"+name)
			f.must(nil, tolerant.Close())
			f.must(nil, strict.Close())
		}
	})
}

func TestCheckEventsNeedsReadAndAppend(t *testing.T) {
	onImportFixture(t, func(f *importFixture) {
		f.start(f.node, "1", openTopic, memberKind())
		clients, tokenFiles := map[string]*client.Client{}, map[string]string{}
		for name, rule := range map[string]string{
			"ops": "[admin]", "reader": "[read], topics: [member]", "writer": "[append], topics: [member]",
			"both": "[read, append], topics: [member]", "other": "[read, append], topics: [x]",
		} {
			token, err := f.db.CreateToken(f.Context(), name, 0)
			f.must(nil, err)
			f.apply(fmt.Sprintf(`{kind: access, name: %s, subjects: ["token:%[1]s"], actions: %s}`, name, rule))
			clients[name] = testcluster.NewClient(f.T, client.Options{Addrs: []string{f.node.Addr()}, Token: token.Secret, Dial: testkit.Dialer(f.T)})
			tokenFiles[name] = filepath.Join(f.TempDir(), "token")
			f.must(nil, os.WriteFile(tokenFiles[name], []byte(token.Secret), 0o600))
		}
		f.apply(`{kind: access, name: handler, subjects: [anyone], actions: [serve], topics: [member]}`)
		f.must(clients["ops"].EnableAccessControl(f.Context(), 0, true))

		unloadable := eventwire.AppendEvent(nil, &client.Event{ID: "1", Type: "Registered", Data: []byte(numericZip)})
		q := &gestav1.CheckEventsRequest{Kind: "member", Events: []*gestav1.ProposedEvent{
			{Key: "ann", Event: append(unloadable, 0xff)}, // a handler must never receive a malformed event
			{Key: "bob", Event: unloadable},
		}}
		r, err := clients["both"].CheckEvents(f.Context(), q)
		if err != nil || len(r.Failures) != 1 || r.Failures[0].Index != 1 {
			f.Errorf("got %v and %v, want a failure of the second event", r, err)
		}
		expectForbidden := func(name string) {
			if _, err := clients[name].CheckEvents(f.Context(), q); client.CodeOf(err) != client.CodeForbidden {
				f.Errorf("%s: got %v, want forbidden", name, err)
			}
		}
		for _, name := range []string{"reader", "writer", "other"} {
			expectForbidden(name)
		}
		f.flags = []string{"--token-file", tokenFiles["writer"]}
		f.expectNoWarning(registered("ann/1", numericZip), "", 1)

		locked := strings.NewReader("{kind: topic, name: member, writers: handler}")
		mustRun(f.T, false, locked, "apply", "-", "--addr", f.node.Addr(), "--token-file", tokenFiles["ops"])
		expectForbidden("both")
		f.flags = []string{"--token-file", tokenFiles["both"]}
		f.run(registered("cy/1", noEmail), "", 3, "gesta import --command")
	})
}
