package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/apipb"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/test/testcluster"
)

// article is the state, the command and the event of the kind that the rehearsal tests use.
type article struct {
	Title   string `json:"title"`
	Edits   int    `json:"edits"`
	Padding string `json:"padding,omitempty"`
}

// articleKind returns the running build, or a candidate with the given changes.
func articleKind(changes ...string) client.Kind {
	has := func(change string) bool { return slices.Contains(changes, change) }
	if has("protobuf") {
		return protobufArticleKind(has("upper"))
	}
	if has("reminders") {
		return reminderKind(has("renamed-command"), has("renamed-field"))
	}
	type archived struct{}
	k := &client.Entity[article, article, any]{
		Kind: "article", StateVersion: 1, SnapshotEvery: 3, NewLife: !has("no-new-life"),
		Commands: client.Commands[article]{"Edit": {}},
		Events:   client.Events[any]{"Edited": {0: article{}}},
		Decide: func(_, c article, _ *client.About) (client.Decision[any], error) {
			return client.Decision[any]{Events: []any{c}}, nil
		},
		Fold: func(s article, e any) article {
			s.Title = e.(article).Title
			s.Edits++
			switch {
			case has("upper"):
				s.Title = strings.ToUpper(s.Title)
			case has("double"):
				s.Edits++
			case s.Title != "secret":
			case has("panic"):
				panic("cannot fold " + s.Title)
			case has("crash"):
				fmt.Println("cannot fold", s.Title)
				os.Exit(0)
			case has("hang"):
				select {}
			}
			return s
		},
	}
	convert := func(f func([]byte) (article, error)) { k.OldStates = map[uint32]func([]byte) (article, error){1: f} }
	for _, change := range changes {
		switch change {
		case "v2":
			k.StateVersion = 2
		case "renamed-command":
			k.Commands = client.Commands[article]{"Change": {}}
		case "comments":
			k.Kind = "comment"
		case "misspelled":
			k.Kind = "artcle"
		case "archived":
			k.Events["Archived"] = client.Versions[any]{0: archived{}}
		case "edited-v1":
			k.Events["Edited"] = client.Versions[any]{1: article{}}
		case "convert":
			convert(func(data []byte) (s article, err error) {
				err = json.Unmarshal(data, &s)
				return s, err
			})
		case "convert-fails":
			convert(func([]byte) (article, error) { return article{}, errors.New("secret") })
		}
	}
	return k
}

// reminderKind returns a build whose command Schedule sets a timer for the command Remind.
func reminderKind(renamesCommand, renamesField bool) client.Kind {
	type note struct {
		Text string `json:"text,omitempty"`
	}
	type renamedNote struct {
		Body string `json:"body"`
	}
	k := &client.Entity[struct{}, any, any]{
		Kind: "reminder", Sends: []string{"reminder"},
		Commands: client.Commands[any]{"Schedule": note{}, "Remind": note{}},
		Events:   client.Events[any]{"Scheduled": {0: note{}}},
		Decide: func(_ struct{}, c any, about *client.About) (client.Decision[any], error) {
			timer := client.Timer("remind", about.Received.Add(time.Hour), "Remind", c)
			return client.Decision[any]{Events: []any{c}, Actions: []client.Action{timer}}, nil
		},
		Fold: func(s struct{}, _ any) struct{} { return s },
	}
	if renamesField {
		k.Commands["Remind"] = renamedNote{}
		k.Events["Scheduled"][0] = renamedNote{}
	}
	if renamesCommand {
		delete(k.Commands, "Remind")
	}
	return k
}

// protobufArticleKind returns a build whose state is a Protobuf message with the title as its name.
func protobufArticleKind(upper bool) client.Kind {
	return &client.Entity[*apipb.Mixin, article, article]{
		Kind: "article", StateVersion: 3, SnapshotEvery: 3,
		Commands: client.Commands[article]{"Edit": {}},
		Events:   client.Events[article]{"Edited": {0: {}}},
		Decide: func(_ *apipb.Mixin, c article, _ *client.About) (client.Decision[article], error) {
			return client.Decision[article]{Events: []article{c}}, nil
		},
		Fold: func(_ *apipb.Mixin, e article) *apipb.Mixin {
			if upper {
				e.Title = strings.ToUpper(e.Title)
			}
			return &apipb.Mixin{Name: e.Title}
		},
	}
}

// serveArticles is the program article-handler. Its arguments are those of articleKind.
func serveArticles() {
	db, err := client.New(client.Options{Addrs: []string{os.Getenv("GESTA_ADDR")}})
	if err == nil {
		name := cmp.Or(os.Getenv("SERVICE"), "blog")
		err = db.Serve(context.Background(), client.Service{Name: name, Kinds: []client.Kind{articleKind(os.Args[1:]...)}})
	}
	fmt.Println(err)
}

// blog is a server with articles. It runs in real time, because a candidate is a process.
type blog struct {
	testing.TB
	addr    string
	db      *client.Client
	environ []string
	detach  func()
}

func newBlog(t testing.TB) *blog {
	n := newTestNode(t)
	n.Start()
	return blogOn(t, n)
}

func blogOn(t testing.TB, n *testcluster.Node) *blog {
	b := &blog{TB: t, addr: n.Addr(), db: n.Client(), detach: func() {}, environ: []string{"PATH=" + os.Getenv("PATH")}}
	t.Cleanup(func() { b.detach() })
	return b
}

// must fails the test if a call returned an error.
func (b *blog) must(_ any, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// deploy replaces the running build.
func (b *blog) deploy(changes ...string) {
	b.detach()
	b.detach = testcluster.Serve(b.TB, b.db, client.Service{
		Name: "blog", Build: "1.0", Kinds: []client.Kind{articleKind(changes...)}, Logger: slog.New(slog.DiscardHandler),
	})
}

// edit sends one command for each title.
func (b *blog) edit(key string, titles ...string) {
	for _, title := range titles {
		payload := client.Payload{Data: fmt.Appendf(nil, `{"title":%q}`, title)}
		if _, err := b.db.Execute(b.Context(), client.Command{Kind: "article", Key: key, Name: "Edit", Payload: payload}); err != nil {
			b.Error(err)
		}
	}
}

// appendLarge appends events that are so large that each needs its own part of a task.
func (b *blog) appendLarge(key, typ string, titles ...string) {
	for _, title := range titles {
		data := fmt.Appendf(nil, `{"title":%q,"padding":%q}`, title, strings.Repeat("x", 600<<10))
		e := client.Event{ID: title, Type: typ, ContentType: "application/json", Data: data}
		b.must(b.db.Append(b.Context(), client.Append{Topic: "article", Key: key, Events: []client.Event{e}}))
	}
}

func (b *blog) apply(yaml string) {
	b.Helper()
	_, _, err := b.db.Apply(b.Context(), []client.Declarations{{Name: "test.yaml", Text: []byte(yaml)}})
	b.must(nil, err)
}

// run runs a gesta entities command, and returns its exit code.
func (b *blog) run(ctx context.Context, out io.Writer, name string, args ...string) int {
	env := command.Env{Out: out, Err: out, Width: 80, Environ: b.environ}
	return Run(ctx, append([]string{"entities", name, "--addr", b.addr, "--timeout", "1m"}, args...), Environment{Env: env})
}

// rehearse checks the exit code and the output of a rehearsal. A text that starts with ! must not occur. Whatever
// follows "sh -c" is one argument.
func (b *blog) rehearse(line string, wantCode int, texts ...string) {
	b.Helper()
	flags, script, hasScript := strings.Cut(line, "sh -c ")
	args := strings.Fields(flags)
	if hasScript {
		args = append(args, "sh", "-c", script)
	}
	var out strings.Builder
	code := b.run(b.Context(), &out, "rehearse", args...)
	b.Logf("%s\n%s", line, &out)
	if code != wantCode {
		b.Errorf("got exit code %d, want %d", code, wantCode)
	}
	for _, want := range texts {
		text, negated := strings.CutPrefix(want, "!")
		if strings.Contains(strings.Join(strings.Fields(out.String()), " "), text) == negated {
			b.Errorf("the output does not match %q", want)
		}
	}
}
