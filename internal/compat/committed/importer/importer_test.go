package importer

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/compat/committed"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	feeV1 = "[type]\nname = 'fee'\nentityKind = 'event'\n"
	feeV2 = feeV1 + "schemaType = 'JSONSchema'\nvalidate = 1\nschema = '{\"required\": [\"cents\"]}'\n[migration]\nnone = true"
	hook  = "syncable = {type = 'http'}\nhttp = {topic = 'fee', url = 'http://127.0.0.1:1/fees'}"
)

// fixture is a fake with the types fee, in two versions, and note, and a node without connectors.
type fixture struct {
	Options
	t    *testing.T
	fake *fake
	node *testcluster.Node
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func withFixture(t *testing.T, test func(*testing.T, *fixture)) {
	testcluster.Run(t, func(t *testing.T) {
		f := &fixture{t: t, fake: newFake(t)}
		f.Options = Options{
			From:    Server{f.fake.URL, fakeToken, testcluster.HTTPClient(t)},
			WorkDir: t.TempDir(), TypesDir: t.TempDir(), Finish: true, Progress: func(string, int64, float64) {},
		}
		f.fake.locked(func() { f.fake.versions = map[string]int{"fee": 2, "note": 1} })
		f.writeType("fee.1.toml", feeV1)
		f.writeType("fee.2.toml", feeV2)
		f.writeType("note.json", `{"type": {"name": "note", "entityKind": "event"}}`)
		f.startTarget()
		test(t, f)
	})
}

func (f *fixture) startTarget() {
	settings, err := committed.ParseSettings([]string{"COMMITTED_API_TOKEN=" + fakeToken})
	must(f.t, err)
	f.node = testcluster.NewNode(f.t, testcluster.DefaultConfig(f.t))
	addr := f.node.AddServer("committed", func(p *node.Components) node.Server {
		s, err := committed.New(committed.Options{Settings: settings, Logger: slog.New(slog.DiscardHandler)})
		must(f.t, err)
		s.Env = func(string) (string, bool) { return "", false }
		s.Memory = p.Memory.Requests
		s.AwaitStreamed = p.AwaitStreamed
		return s
	})
	f.node.Start()
	f.To = Server{"http://" + addr, fakeToken, testcluster.HTTPClient(f.t)}
}

func (f *fixture) writeType(name, text string) {
	must(f.t, os.WriteFile(filepath.Join(f.TypesDir, name), []byte(text), 0o600))
}

func (f *fixture) run(ctx context.Context, o Options) (Report, error) {
	o.Listener = testkit.Listen(f.t, "")
	defer o.Listener.Close()
	o.WebhookURL = cmp.Or(o.WebhookURL, "http://"+o.Listener.Addr().String())
	return Run(ctx, o)
}

func (f *fixture) succeed() Report {
	f.t.Helper()
	report, err := f.run(f.t.Context(), f.Options)
	must(f.t, err)
	return report
}

// fail checks that a run fails with a code, and names a value.
func (f *fixture) fail(code errs.Code, value string) {
	f.t.Helper()
	if _, err := f.run(f.t.Context(), f.Options); errs.CodeOf(err) != code || !strings.Contains(err.Error(), value) {
		f.t.Fatalf("got %v, want %s with %q", err, code, value)
	}
}

func (f *fixture) propose(entity string) error {
	return f.To.call(f.t.Context(), http.MethodPost, "/v1/proposal", mimeJSON, []byte(`{"entities": [`+entity+`]}`), nil)
}

func (f *fixture) spools() []string {
	files, _ := filepath.Glob(filepath.Join(f.WorkDir, webhookPrefix+"*"))
	return files
}

// expect checks the commits in Gesta's log. Within one, only the order of each key is defined.
func (f *fixture) expect(want ...[]change) {
	f.t.Helper()
	var got [][]change
	for e, err := range f.node.Client().Read(f.t.Context(), client.ShardScope(1), client.ReadOptions{}).All() {
		must(f.t, err)
		if e.Topic == "committed.import" {
			got = append(got, nil)
		} else if e.Topic != "committed.documents" {
			c := change{e.Type, e.Topic, e.Key, string(e.Data), int(e.SchemaVersion), len(e.Metadata["generation"])}
			got[len(got)-1] = append(got[len(got)-1], c)
		}
	}
	sorted := func(commit []change) []change {
		return slices.SortedStableFunc(slices.Values(commit), func(a, b change) int { return cmp.Compare(a.typeID+a.key, b.typeID+b.key) })
	}
	if !slices.EqualFunc(got, want, func(a, b []change) bool { return slices.Equal(sorted(a), sorted(b)) }) {
		f.t.Fatalf("Gesta has\n%.2000s\nwant\n%.2000s", fmt.Sprint(got), fmt.Sprint(want))
	}
}

func (f *fixture) expectNoWebhooks() {
	f.t.Helper()
	f.fake.locked(func() {
		if len(f.fake.syncables)+len(f.spools()) > 0 {
			f.t.Errorf("the webhooks %v and spools %v remain", f.fake.syncables, f.spools())
		}
	})
}

// proposeRandom adds proposals to the fake, and returns them as Gesta stores them.
func (f *fixture) proposeRandom(seed uint64, count int) (commits [][]change) {
	random := rand.New(rand.NewPCG(testkit.Seed(), seed))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	for range count {
		var commit []change
		for range 1 + random.IntN(4) {
			c := upsert(pick("fee", "note"), pick("", "a", "ü/b"), pick("", "null", `{"n":12345678901234567890.10}`, `"<&>"`))
			if c.typeID == "fee" && random.IntN(2) == 0 {
				c.version, c.data = 2, fmt.Sprintf(`{"cents":%d}`, random.Int())
			}
			if random.IntN(4) == 0 {
				c.op, c.data = "delete", ""
			}
			commit = append(commit, c)
		}
		f.fake.commit(slices.Clone(commit)...)
		for i, c := range commit {
			if c.op == "upsert" && c.typeID == "fee" && !f.WithoutSchemas {
				commit[i].data = cmp.Or(c.data, "null")
			}
		}
		commits = append(commits, commit)
	}
	return commits
}

type roundTripper func(*http.Request) (*http.Response, error)

func (r roundTripper) RoundTrip(q *http.Request) (*http.Response, error) { return r(q) }

// afterEachRequest returns options with which the response to a request is lost if a function returns an error.
func (f *fixture) afterEachRequest(after func(*http.Request) error) Options {
	o := f.Options
	o.From.Client = &http.Client{Transport: roundTripper(func(q *http.Request) (*http.Response, error) {
		response, err := f.From.Client.Transport.RoundTrip(q)
		if err != nil {
			return nil, err
		}
		if err := after(q); err != nil {
			_ = response.Body.Close()
			return nil, err
		}
		return response, nil
	})}
	o.To.Client = o.From.Client
	return o
}

// TestInterruptionAtEveryStep kills the importer after its nth request has taken effect, for every n.
func TestInterruptionAtEveryStep(t *testing.T) {
	stride := 1
	if testing.Short() {
		stride = 13
	}
	for step, interrupted := 1, true; interrupted && !t.Failed(); step += stride {
		withFixture(t, func(t *testing.T, f *fixture) {
			want := f.proposeRandom(uint64(step), 6)
			f.fake.add(document.KindSyncable, "fees", hook)
			ctx, kill := context.WithCancel(t.Context())
			defer kill()
			requests, atKill := 0, t.TempDir()
			_, err := f.run(ctx, f.afterEachRequest(func(*http.Request) error {
				requests++
				if requests == step {
					kill()
					must(t, f.copyState(atKill))
				}
				return ctx.Err()
			}))
			interrupted = ctx.Err() != nil
			if (err != nil) != interrupted {
				t.Fatalf("step %d: got %v", step, err)
			}
			f.node.ExpectImportRecorded("fee", "note")
			if interrupted { // a killed process does not save its state
				_ = os.Remove(filepath.Join(f.WorkDir, stateFile))
				must(t, os.CopyFS(f.WorkDir, os.DirFS(atKill)))
			}
			if report := f.succeed(); report.Stage != StageComplete || report.Commits != uint64(len(want)) {
				t.Errorf("step %d: the report is %+v", step, report)
			}
			f.expect(want...)
			f.expectNoWebhooks()
			var versions []struct{}
			must(t, f.To.get(t.Context(), "/v1/syncable/fees/versions", &versions))
			if len(versions) != 1 || f.propose(`{"typeId": "fee", "data": {}}`) == nil {
				t.Errorf("step %d: the syncable was posted twice, or the schema is not enforced", step)
			}
		})
	}
}

func (f *fixture) copyState(dir string) error {
	text, err := os.ReadFile(filepath.Join(f.WorkDir, stateFile))
	if os.IsNotExist(err) {
		return nil
	}
	return cmp.Or(err, os.WriteFile(filepath.Join(dir, stateFile), text, 0o600))
}

func TestLostResponsesAndCrashOfTarget(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		want, requests := f.proposeRandom(0, maxBatchCommits+20), 0
		_, err := f.run(t.Context(), f.afterEachRequest(func(q *http.Request) error {
			requests++
			if requests%2 == 0 {
				return nil
			}
			if q.Method == http.MethodPost && q.URL.Path == "/v1/import" {
				f.node.Crash()
				f.node.Start()
				f.node.ExpectImportRecorded("fee", "note")
			}
			return os.ErrDeadlineExceeded
		}))
		must(t, err)
		f.expect(want...)
	})
}

func TestCopyWhileInUse(t *testing.T) {
	for name, between := range map[string]func(*fixture) error{
		"intact":          func(*fixture) error { return nil },
		"lost directory":  func(f *fixture) error { return os.RemoveAll(f.WorkDir) },
		"emptied spool":   func(f *fixture) error { return os.Truncate(f.spools()[0], 0) },
		"truncated spool": func(f *fixture) error { return os.Truncate(f.spools()[0], headerBytes+1) },
		"aborted": func(f *fixture) error {
			defer f.expectNoWebhooks()
			return Abort(f.t.Context(), f.Options)
		},
		"new target": func(f *fixture) error {
			f.startTarget()
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(t *testing.T, f *fixture) {
				want := f.proposeRandom(0, 15)
				f.Finish = false
				f.succeed()
				f.expect(want...)
				must(t, between(f))

				f.Finish = true
				_, err := f.run(t.Context(), f.afterEachRequest(func(q *http.Request) error {
					if strings.HasSuffix(q.URL.Path, "/status") {
						want = append(want, f.proposeRandom(uint64(len(want)), 1)...)
					}
					return nil
				}))
				if errs.CodeOf(err) != errs.Conflict {
					t.Fatalf("got %v while proposals arrive", err)
				}
				f.succeed()
				f.expect(want...)
				f.expectNoWebhooks()
			})
		})
	}
}

func TestTypeFiles(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for field, text := range map[string]string{
			"type.name": strings.Replace(feeV2, "fee", "other", 1), "type.entityKind": strings.Replace(feeV2, "event", "command", 1),
			"type.schema": feeV1, "migration": strings.TrimSuffix(feeV2, "none = true"), "TOML": "[",
		} {
			f.writeType("fee.2.toml", text)
			f.fail(errs.Invalid, field)
		}
		f.writeType("fee.2.toml", feeV2)
		dir := f.TypesDir
		f.TypesDir = ""
		f.fail(errs.Invalid, "fee.1.toml, fee.2.toml, note.1.toml")
		f.expectNoWebhooks()

		f.WithoutSchemas, f.Finish = true, false
		want := f.proposeRandom(0, 10)
		if omitted := fmt.Sprint(f.succeed().NotCopied); !strings.Contains(omitted, "version 2 of type/fee") {
			t.Errorf("the report does not name the missing schema: %s", omitted)
		}
		f.expect(want...)
		f.TypesDir = dir
		f.fail(errs.Conflict, "type/fee")
	})
}

func TestIncompleteCopiesAreRefused(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		first := upsert("note", "a", "1")
		index := f.fake.commit(first)
		f.WebhookURL = "http://" + testkit.Addr(t)
		f.fail(errs.Unavailable, "--webhook-url")
		f.WebhookURL = ""

		f.fake.locked(func() { f.fake.skip = index })
		f.fail(errs.Conflict, "note")
		f.fake.locked(func() { f.fake.skip = 0 })

		for _, invalid := range []change{upsert("note", "\xff", "1"), {"upsert", "fee", "a", "{}", 2, 0}} {
			at := f.fake.commit(invalid)
			f.fail(errs.Invalid, fmt.Sprint("index ", at))
			f.ExcludedIndexes = append(f.ExcludedIndexes, uint64(at))
		}
		f.fake.add(document.KindDatabase, "old", "database = {type = 'sql'}\nsql = {dialect = 'sqlserver'}")
		f.fail(errs.Invalid, "database/old")
		f.ExcludedDocuments = []string{"database/old"}

		time.AfterFunc(quietPeriod-time.Millisecond, func() { f.fake.add(document.KindSyncable, "late", hook) })
		f.fail(errs.Conflict, "documents")

		// Reading the log again after a scrub yields other commits.
		must(t, Abort(t.Context(), f.Options))
		f.fake.locked(func() { f.fake.log[index] = nil })
		for range 3 {
			f.fail(errs.Conflict, emptyTarget)
			f.fake.commit(upsert("note", "b", "2"))
		}
		f.expect([]change{first})

		f.fake.commit(change{op: "merge", typeID: "note"})
		f.fail(errs.Unsupported, "merge")
		must(t, f.propose(`{"typeId": "note"}`))
		f.fail(errs.Conflict, "not imported")
	})
}

func TestLargeCommitIsSplit(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.node.Stop()
		f.node.Config.Limits = limits.Default()
		f.node.Start()
		all := slices.Repeat([]change{upsert("note", "a", "1")}, maxCommitEntities+1)
		f.fake.commit(all...)
		f.succeed()
		f.expect(all[1:], all[:1])
	})
}

func TestDataKeepsItsNotation(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		all := []change{upsert("note", "a", "[\"<\u2028\"]"), upsert("note", "b", `["\u003c\u2028",1.50]`)}
		f.fake.commit(all...)
		f.succeed()
		f.expect(all)
	})
}

func TestCapturedEntities(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.fake.add(document.KindIngestable, "fees", `ingestable = {type = "sql"}
			[sql]
			dialect = "postgres"
			connectionString = "${SHOP}"
			topic = "fee"
			tables = "fees"
			primaryKey = "id"
			mappings = [{jsonName = "id", column = "id"}]`)
		captured := func(op, typeID, key string, generation int) change { return change{op, typeID, key, "", 1, generation} }
		for _, c := range []change{
			captured("upsert", "fee", "row", 1), upsert("fee", "both", "1"), captured("delete", "fee", "both", 1),
			captured("upsert", "note", "gone", 1), upsert("note", "proposed", "1"), captured("upsert", "note", "kept", 2),
			captured("refresh", "note", "", 2),
		} {
			f.fake.commit(c)
		}
		f.fail(errs.Conflict, "committed_slot")
		f.expectNoWebhooks()
		f.fake.Close()
		f.fail(errs.Invalid, "SHOP")
		f.ExcludedDocuments = []string{"ingestable/fees"}
		if report := f.succeed(); report.Stage != StageComplete || report.Types[0].Omitted != 0 {
			t.Errorf("the report is %+v", report)
		}
		f.expect(slices.Collect(slices.Chunk([]change{
			{"upsert", "fee", "row", "null", 1, 1}, upsert("fee", "both", "1"), captured("delete", "fee", "both", 1),
			captured("upsert", "note", "gone", 1), upsert("note", "proposed", "1"), captured("upsert", "note", "kept", 1),
			captured("delete", "note", "gone", 1),
		}, 1))...)
		f.startTarget()
		f.fail(errs.Conflict, "--to")
	})
}

func TestResumeWithOtherLineEndings(t *testing.T) {
	const multiLine = feeV1 + "schemaType = 'JSONSchema'\nschema = \"\"\"{\n}\"\"\"\n[migration]\nnone = true"
	for _, endings := range [][]string{{"\n", "\r\n"}, {"\r\n", "\n"}} {
		withFixture(t, func(t *testing.T, f *fixture) {
			f.Finish = false
			for _, ending := range endings {
				f.writeType("fee.2.toml", strings.ReplaceAll(multiLine, "\n", ending))
				f.succeed()
			}
			f.succeed() // fails if the last run has added a version
			f.writeType("fee.2.toml", feeV2)
			f.fail(errs.Conflict, "fee")
		})
	}
}
