//go:build unix

package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// newFilledBlog returns a blog with the article a, which has no snapshot, and b, which has one at revision 3.
func newFilledBlog(t *testing.T) *blog {
	testkit.Slow(t, "starts processes")
	b := newBlog(t)
	b.deploy()
	b.edit("a", "one")
	b.edit("b", "one", "secret", "three", "four")
	return b
}

func TestRehearsalFindings(t *testing.T) {
	b := newFilledBlog(t)
	b.rehearse("-- article-handler", 0, "article: 2 entities, 2 passed rollback possible")
	b.rehearse("--sample 1 article-handler v2 convert", 0, "1 of 2 entities, 1 passed")
	b.rehearse("article-handler archived", 0, "rollback the running build 1.0 cannot read Archived version 0", "may omit its rows")
	b.rehearse("--allow-change article.title article-handler upper", 1, "changed 2 title (a, revision 1); increase", "!ONE")
	b.rehearse("--allow-change article.edits --show-values article-handler v2 upper", 1, `title: "one" -> "ONE"`, "!increase")
	b.rehearse("--allow-change article.title article-handler v2 upper", 0, "2 passed allowed 2 title")
	b.rehearse("--allow-change article article-handler v2 double convert", 1, "snapshot 1 edits (b, revision 4); correct")
	b.rehearse("article-handler v2 convert-fails", 1, "unloadable 1 snapshot of state version 1 (b, revision 3)", "!secret")
	b.rehearse("-o json article-handler panic", 1, `"result":"failed"`, `"subject":"Edited version 0"`, `"key":"b","revision":2`, "!secret")
	b.rehearse("--show-values article-handler panic", 1, "cannot fold secret")
	b.rehearse("article-handler edited-v1", 1, "refused", "unreadable 2 Edited version 0 (a, revision 1); declare")
	b.apply(`{kind: schema, name: edited, topic: article, type: Edited, versions: {
		0: {json: {type: object}}, 1: {json: {type: object}, migrate: {set: {title: 'data.title + "!"'}}}}}`)
	b.rehearse("--show-values article-handler v2 edited-v1", 1, `"one" -> "one!"`, "!refused", "!unreadable")
}

func TestRehearsalComparesDeclarations(t *testing.T) {
	b := newFilledBlog(t)
	b.rehearse("env SERVICE=other article-handler", 1, "refused service other cannot attach while blog", "!removed")
	b.rehearse("article-handler renamed-command", 0, "removed command Edit")
}

func TestRehearsalReportsFieldsAndPendingTimers(t *testing.T) {
	testkit.Slow(t, "starts processes")
	b := newBlog(t)
	b.deploy("reminders")
	schedule := func(data string) {
		payload := client.Payload{Data: []byte(data)}
		b.must(b.db.Execute(t.Context(), client.Command{Kind: "reminder", Key: "a", Name: "Schedule", Payload: payload}))
	}
	const pendingField = "pending timers or actions send field text of command Remind"
	schedule(`{"text":"secret"}`)
	b.rehearse("article-handler reminders", 0, "!pending", "!removed", "!ignored")
	b.rehearse("article-handler reminders renamed-command", 0, "pending timers or actions send command Remind")
	b.rehearse("article-handler reminders renamed-field", 0, pendingField, "removed field text of command Remind", "!secret",
		"ignored the candidate ignores text of Scheduled version 0", "ignored the running build 1.0 ignores body of Scheduled")
	schedule(`{}`) // replaces the timer
	b.rehearse("article-handler reminders renamed-field", 0, "!pending", "removed field text")
	schedule(`{"text":"again"}`)
	b.detach()
	b.rehearse("--allow-change reminder article-handler reminders renamed-field", 0, pendingField)
}

func TestRehearsalOfAMisspelledKind(t *testing.T) {
	b := newFilledBlog(t)
	b.detach()
	b.rehearse("article-handler misspelled", 4, "new the kind has no entities; did you mean article?", "(incomplete)")
	b.rehearse("--kind artcle article-handler misspelled", 0, "did you mean article?")
	b.rehearse("article-handler comments", 0, "new the kind has no entities", "!did you mean")
}

// The running build decides commands on a snapshot of an earlier fold, so a new state version changes the entity.
func TestRehearsalComparesWithAStaleServedState(t *testing.T) {
	b := newFilledBlog(t)
	b.deploy("double")
	b.rehearse("--show-values article-handler v2 double", 1, "1 passed", "changed 1 edits (b, revision 4)", "5 -> 8")
}

func TestRehearsalOfAFailingMigration(t *testing.T) {
	b := newFilledBlog(t)
	b.apply(`{kind: schema, name: edited, topic: article, type: Edited, versions: {
		0: {json: {type: object}}, 1: {json: {type: object}, migrate: {set: {edits: 'data.title == "bad" ? int(data.title) : 0'}}}}}`)
	b.edit("c", "one", "bad")
	b.rehearse("article-handler v2 edited-v1", 1, "2 passed", "Edited version 0 (c, revision 2); fix its migration", "!bad")
}

func TestRehearsalOfProtobufStates(t *testing.T) {
	b := newFilledBlog(t)
	b.deploy("protobuf")
	b.edit("c", "one", "two", "three", "four")
	b.rehearse("article-handler protobuf", 0, "3 passed")
	b.rehearse("--show-values article-handler protobuf upper", 1, "changed 3 name", `"one" -> "ONE"`)
}

func TestRehearsalThatChecksNothingIsIncomplete(t *testing.T) {
	b := newFilledBlog(t)
	b.rehearse("article-handler comments", 4, "no handler for article")
	b.rehearse("--kind comment article-handler comments", 0, "0 entities")
	for _, key := range []string{"a", "b"} {
		b.must(b.db.DeleteEntity(t.Context(), client.Deletion{Kind: "article", Key: key}))
	}
	b.rehearse("--sample 1 article-handler", 4, "increase --sample")
}

func TestRehearsalDetectsAVersionReusedAfterARollback(t *testing.T) {
	b := newFilledBlog(t)
	b.deploy("v2", "double")
	b.edit("c", "one", "two", "three")
	b.deploy()
	b.rehearse("article-handler v2", 1, "snapshot 1 edits (c, revision 3); another fold stored state version 2", "!changed")
}

func TestRehearsalWithAFailingOrMissingRunningBuild(t *testing.T) {
	b := newFilledBlog(t)
	b.appendLarge("c", "Edited", "secret")
	b.deploy("panic", "v2")
	b.rehearse("article-handler", 0, "uncompared 2", "!secret")
	b.detach()
	b.rehearse("article-handler", 4, "3 passed (incomplete)", "rollback unknown")
	b.rehearse("--allow-change article article-handler", 0, "3 passed")
	b.rehearse("article-handler double", 1, "snapshot 1 edits")
}

// eraseArticle erases an article or some of its events, and waits until they are unreadable.
func (b *blog) eraseArticle(key string, events ...string) {
	if _, err := b.db.Erase(b.Context(), "article", []string{key}, client.EraseOptions{Events: events}); err != nil {
		b.Error(err)
		return
	}
	testkit.Eventually(b.TB, "the events are unreadable", func() bool {
		_, err := b.db.State(b.Context(), "article", key, client.FromEvents())
		return err != nil
	})
}

func TestRehearsalOfDeletedAndErasedEntities(t *testing.T) {
	b := newFilledBlog(t)
	for _, key := range []string{"a", "b"} {
		b.must(b.db.DeleteEntity(t.Context(), client.Deletion{Kind: "article", Key: key}))
	}
	b.edit("b", "again")
	b.edit("erased", "secret")
	b.eraseArticle("erased")
	b.appendLarge("truncated", "Edited", "secret")
	b.edit("truncated", "two", "three", "four")
	b.eraseArticle("truncated", "secret")
	b.rehearse("article-handler panic", 0, "2 passed", "skipped as deleted", "truncated 1")
	b.rehearse("article-handler v2", 1, "unloadable 1 events were deleted", "(truncated)")
	b.rehearse("article-handler v2 convert", 0, "2 passed")
	b.rehearse("article-handler no-new-life", 1, "unreadable 1 events after a deletion (b, revision 5)")
	b.apply("{kind: topic, name: article, keep: {state: article/1}}")
	b.rehearse("article-handler v2", 1, "refused topic article is compacted")
}

func TestRehearsalOfLongHistories(t *testing.T) {
	b := newFilledBlog(t)
	b.appendLarge("a", "Edited", "two", "three", "secret", "five")
	b.rehearse("-o json article-handler", 0, `"compared":2`)
	b.rehearse("article-handler panic", 1, "unreadable 2 Edited version 0 (a, revision 4)")
	b.appendLarge("a", "Stray", "six")
	b.rehearse("article-handler", 1, "1 passed", "unreadable 1 Stray version 0 (a, revision 6)", "!refused")
}

func TestRehearsalOfAnHTTPHandler(t *testing.T) {
	b := newFilledBlog(t)
	b.appendLarge("long", "Edited", "one", "two", "three")
	b.appendLarge("leaving", "Edited", "one", "two", "three")
	var erasing sync.Once
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q struct {
			Key    string
			State  struct{ Data article }
			Events []struct{ Data article }
		}
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
			t.Error(err)
		}
		if q.Key == "leaving" { // its last part has not been loaded yet
			erasing.Do(func() { b.eraseArticle(q.Key) })
		}
		s := q.State.Data
		for _, e := range q.Events {
			s = article{Title: e.Data.Title, Edits: s.Edits + 1}
			if r.URL.Path == "/fails-on-"+s.Title {
				w.WriteHeader(http.StatusInternalServerError)
				return
			}
		}
		fmt.Fprintf(w, `{"state": {"type": "article", "version": 1, "data": {"edits": %d, "title": %q}}}`, s.Edits, s.Title)
	}))
	defer hook.Close()
	flags := func(path string) string {
		file := filepath.Join(t.TempDir(), "candidate.json")
		b.must(nil, os.WriteFile(file, fmt.Appendf(nil, `{"handlers": [{"url": %q, "service": "blog", "request_bytes": 1048576,
			"timeout": "1m", "kinds": [{"name": "article", "state": {"name": "article", "version": 1}}]}]}`, hook.URL+path), 0o600))
		return "--webhooks " + file
	}
	b.rehearse(flags("/"), 0, "4 entities, 3 passed, 1 skipped", "not declared")
	b.rehearse(flags("/fails-on-two"), 1, "unreadable 1 Edited version 0 (long, revision 2)")
	b.rehearse(flags("/")+" --kind comment", 2, "which serves article")
	hook.Close()
	b.rehearse(flags("/"), 4, "(incomplete)", "unreachable")
}

func TestRehearsalOfABrokenCandidate(t *testing.T) {
	b := newFilledBlog(t)
	b.rehearse("", 2, "either a program or --webhooks")
	b.rehearse("--allow-change title article-handler", 2, "KIND.FIELD")
	b.rehearse("./missing", 6, "cannot start")
	b.rehearse("sh -c echo syntax error; exit 3", 1, "exit status 3", "syntax error")
	b.rehearse("--candidate-timeout 50ms sleep 600", 1, "did not attach")
	b.rehearse("article-handler crash", 1, "(incomplete)", "exit status 0", "article/b", "!secret")
	b.rehearse("--candidate-timeout 3s article-handler hang", 1, "the candidate did not")
	b.rehearse("sh -c article-handler crash; article-handler", 0, "2 passed") // its tasks are sent again
}

func TestRehearsalEndsTheCandidatesChildren(t *testing.T) {
	b := newFilledBlog(t)
	pipe := filepath.Join(t.TempDir(), "pipe")
	b.must(nil, syscall.Mkfifo(pipe, 0o600))
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	code := make(chan int)
	go func() {
		code <- b.run(ctx, io.Discard, "rehearse", "sh", "-c", "trap '' TERM; sleep 3600 >"+pipe+" & wait")
	}()
	child, err := os.Open(pipe)
	b.must(nil, err)
	defer child.Close()
	interrupt()
	if got := <-code; got != command.ExitInterrupted {
		t.Errorf("got exit code %d after an interrupt", got)
	}
	_ = child.SetDeadline(time.Now().Add(testkit.Timeout)) // not supported on every system
	b.must(io.ReadAll(child))
}

func TestRehearsalNeedsOnlyTheReadPermission(t *testing.T) {
	b := newFilledBlog(t)
	secrets := map[string]string{}
	for name, rule := range map[string]string{"ops": "[admin]", "ci": "[read], topics: [article]", "other": "[read], topics: [x]"} {
		token, err := b.db.CreateToken(t.Context(), name, 0)
		b.must(nil, err)
		secrets[name] = token.Secret
		b.apply(fmt.Sprintf(`{kind: access, name: %s, subjects: ["token:%[1]s"], actions: %s}`, name, rule))
	}
	b.db = testcluster.NewClient(t, client.Options{Addrs: []string{b.addr}, Token: secrets["ops"]})
	b.deploy()
	b.must(b.db.EnableAccessControl(t.Context(), 0, true))
	b.environ = append(b.environ, "GESTA_TOKEN="+secrets["ci"])
	b.rehearse(`sh -c test "$GESTA_REHEARSAL$GESTA_TOKEN" = 1 && article-handler`, 0, "2 passed")
	b.environ[1] = "GESTA_TOKEN=" + secrets["other"]
	b.rehearse("article-handler", 3, "forbidden")

	other := testcluster.NewClient(t, client.Options{Addrs: []string{b.addr}, Token: secrets["other"]})
	for kind, want := range map[string]client.Code{"article": client.CodeForbidden, "x": client.CodeInvalid} {
		_, err := other.LoadTask(t.Context(), &gestav1.LoadRequest{Kind: kind, Key: "a", Declaration: &gestav1.EntityKind{Name: "article"}})
		if client.CodeOf(err) != want {
			t.Errorf("loading kind %s: got %v, want %s", kind, err, want)
		}
	}
}

func TestRehearsalWithAnUnreachableNodeIsIncomplete(t *testing.T) {
	testkit.Slow(t, "starts a cluster and processes")
	c := testcluster.New(t, "n1", "n2", "n3")
	c.Start()
	c.Node("n3").Stop()
	b := blogOn(t, c.Node("n1"))
	b.rehearse("article-handler", 4, "did not report their handlers: n3")
}

func TestRehearsalThroughAnyNodeChangesNoOffset(t *testing.T) {
	testkit.Slow(t, "starts a cluster and processes")
	c := testcluster.New(t, "n1", "n2", "n3")
	c.Start()
	b := blogOn(t, c.Node("n1"))
	b.rehearse("article-handler", 0, "0 entities") // CreateTopic fails if this has created the topic
	b.must(b.db.AddShard(t.Context(), 1))
	b.must(b.db.CreateTopic(t.Context(), "article", client.Partitioned(2)))
	b.deploy()
	for i := range 8 {
		b.edit(fmt.Sprint(i), "one", "two", "three", "four")
	}
	offsets := func() (all string) {
		for topic, err := range b.db.Topics(t.Context(), "") {
			b.must(nil, err)
			for s, err := range b.db.Streams(t.Context(), topic.Name, "") {
				b.must(nil, err)
				all += fmt.Sprintln(topic.Name, s.Key, s.Revision, s.Offset)
			}
		}
		return all
	}
	before := offsets()
	for _, n := range c.Running() {
		b.addr = n.Addr()
		b.rehearse("--allow-change article.edits article-handler v2 double", 0, "8 passed allowed 8 edits")
		for i := range 8 {
			q := &gestav1.LoadRequest{Kind: "article", Key: fmt.Sprint(i), Declaration: &gestav1.EntityKind{Name: "article"}, WithServedState: true}
			r, err := n.PinnedClient().LoadTask(t.Context(), q)
			if len(r.GetTask().GetEvents()) != 4 || r.GetServedState().GetVersion() != 1 {
				t.Errorf("%s returned %v, %v", n.Name, r, err)
			}
		}
	}
	if after := offsets(); after != before {
		t.Errorf("the streams were\n%s\nand are now\n%s", before, after)
	}
}

// BenchmarkRehearse alternates gesta entities verify and a rehearsal. Every entity has a snapshot and a later event, so
// the candidate folds it twice. The CPU time includes the server, both builds and the CLI. Use -benchtime 5x.
func BenchmarkRehearse(b *testing.B) {
	const entities = 2000
	site := newBlog(b)
	site.deploy()
	var writers sync.WaitGroup
	for i := range entities {
		writers.Go(func() { site.edit(fmt.Sprint(i), strings.Fields("1 2 3 4 5 6 7 8 9 10")...) })
	}
	writers.Wait()
	elapsed := map[string]time.Duration{}
	cpu := map[string]time.Duration{}
	measure := func(name, argument string) {
		site.deploy() // discards the states that the server has cached
		started := time.Now()
		cpu[name] -= cpuTime()
		if code := site.run(b.Context(), io.Discard, name, argument); code != 0 {
			b.Fatalf("%s: exit code %d", name, code)
		}
		cpu[name] += cpuTime()
		elapsed[name] += time.Since(started)
	}
	for b.Loop() {
		measure("verify", "article")
		measure("rehearse", "article-handler")
	}
	for name := range elapsed {
		b.ReportMetric(float64(b.N*entities)/elapsed[name].Seconds(), name+"-entities/s")
		b.ReportMetric(float64(cpu[name].Microseconds())/float64(b.N*entities), name+"-cpu-µs/entity")
	}
}

// cpuTime returns the CPU time of this process and of its children that have exited.
func cpuTime() (total time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		_ = syscall.Getrusage(who, &usage) // it fails only for invalid arguments
		total += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return total
}
