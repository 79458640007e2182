package compat

import (
	"context"
	_ "embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestStoredViews opens a data directory in which the release stored views, transactions, tags, a rotated token and
// the resources of feature level 8. The current code must return what the release did, and keep the views up to date.
func TestStoredViews(t *testing.T) {
	t.Parallel()
	forEachReleaseThat(t, release.hasViews, func(t *testing.T, r release) {
		t.Parallel()
		was := r.read(t, "views.json")
		s := openViews(t, r, current(t), inProcess)
		compareSession(t, was, s)
		s.stopAndCheck(t)
	})
}

// TestRestoredViews restores the release's backup of that directory, from which the views are built again.
func TestRestoredViews(t *testing.T) {
	testkit.Slow(t, "restores a backup")
	t.Parallel()
	forEachReleaseThat(t, release.hasViews, func(t *testing.T, r release) {
		t.Parallel()
		was := r.read(t, "views-restored.json")
		s := openRestored(t, r.path("views-backup.tar.gz"), current(t), inProcess, "latest")
		compareSession(t, was, s)
		s.stopAndCheck(t)
	})
}

// TestStoredTransactionsAreDeduplicated repeats the transactions in that directory at the time of its recording.
func TestStoredTransactionsAreDeduplicated(t *testing.T) {
	forEachReleaseThat(t, release.hasViews, func(t *testing.T, r release) {
		var recorded time.Time
		r.decode(t, "views-time.json", &recorded)
		dir := r.unpack(t, "views.tar.gz")
		must(t, os.Rename(filepath.Join(dir, "data"), filepath.Join(dir, "n1")))
		testcluster.Run(t, func(t *testing.T) {
			c := open(t, dir, recorded).Client
			serveTally(t, c)
			commands := []client.Command{jsonAdd("ann", `{"N":1}`), jsonAdd("bob", `{"N":10}`)}
			for _, id := range []string{"t-1", "t-2"} {
				result, err := c.Transact(t.Context(), client.Transaction{ID: id, Commands: commands})
				if err != nil || !result.Repeated {
					t.Errorf("transaction %s was not recognized as a duplicate: %+v, %v", id, result, err)
				}
			}
		})
	})
}

// jsonAdd returns a command of addToBoth as the command line sends it.
func jsonAdd(key, data string) client.Command {
	payload := client.Payload{Data: []byte(data)}
	return client.Command{Kind: tally.Kind, Key: key, Name: "Add", Payload: payload}
}

func openViews(t *testing.T, r release, server, program string) *session {
	dir := r.unpack(t, "views.tar.gz")
	s := openSession(t, server, program, dir, smallSegments...)
	s.serveTallies()
	return s
}

// recordViews has the release fill a data directory and back it up. It then records what the release returns when it
// continues from a copy of each.
func recordViews(t *testing.T, r release) {
	old := r.binary(t)
	t.Run("fill", func(t *testing.T) {
		dir := t.TempDir()
		repository := t.TempDir()
		secrets := t.TempDir()
		writeSecret(t, secrets)
		s := openSession(t, old, old, dir, append([]string{"--secrets", secrets}, smallSegments...)...)
		s.serveTallies()
		s.mustPlay(slices.Concat(storeOrders, storeRotatedToken, sealSegments(), storeUnsealed))
		s.buildOptionalIndexes()
		s.mustPlay([]exchange{
			apply(fmt.Sprintf("{kind: backup, name: local, to: {directory: %q}, encryption: {key: {secret: key}}}",
				repository), ""),
			command("backup create last"),
			command("delete backup local"),
			command("apply - --force").with(level8Fields),
		})
		s.p.stop(t)
		saveArchive(t, r.path("views"), dir)
		saveArchive(t, r.path("views-backup"), repository)
		saveJSON(t, r.path("views-time.json"), time.Now().UTC())
	})
	if t.Failed() {
		return
	}
	t.Run("queries", func(t *testing.T) { recordQueries(t, r) })
	t.Run("reopened", func(t *testing.T) {
		reopen := func() *session { return openViews(t, r, old, old) }
		saveJSON(t, r.path("views.json"), recordSession(t, reopenViewsScript, reopen))
	})
	t.Run("restored", func(t *testing.T) {
		restore := func() *session { return openRestored(t, r.path("views-backup.tar.gz"), old, old, "latest") }
		saveJSON(t, r.path("views-restored.json"), recordSession(t, continueViewsScript, restore))
	})
}

//go:embed views.yaml
var everyView string

const addToBoth = `{"commands":[
{"kind":"tally","key":"ann","command":"Add","data":{"N":1}},
{"kind":"tally","key":"bob","command":"Add","data":{"N":10}}]}`

// storeOrders fills the views. It has decimals with and without a fraction, and missing values.
var storeOrders = []exchange{
	apply(everyView, ""),
	command(`append orders/o-1 Placed - --id 1 --tag vip --tag customer:ann --meta actor=ann`).with(
		`{"customer":"ann","quantity":2,"weight":0.5,"total":9.50,"discount":0.25,"paid":true,"note":"Café",` +
			`"placed":"2026-03-01T10:00:00Z","items":[{"sku":"pen","price":1.25},{"sku":"ink","price":7}]}`),
	command(`append orders/o-2 Placed - --id 2 --tag customer:bob`).with(
		`{"customer":"bob","quantity":4,"weight":1.5,"total":100,"paid":false,"note":7,` +
			`"placed":"2026-03-02T23:30:00.123456789-05:00","items":[{"sku":"pad","price":25}]}`),
	command(`append orders/o-3 Placed - --id 3 --tag customer:ann`).with(
		`{"customer":"ann","quantity":1,"weight":2,"total":"20.25","paid":true,` +
			`"placed":"2026-04-01T00:00:00Z","items":[]}`),
	command(`append orders/o-4 Placed {"customer":"cid","items":[]} --id 4`),
	command(`append orders/o-4 Canceled {} --id 5`),
	jsonCommand("transact - --id t-1").with(addToBoth),
}

// storeRotatedToken leaves a token with two valid secrets. They are valid only for this data directory.
var storeRotatedToken = []exchange{
	command("tokens create rotated").saveAs("previous.token"),
	command("tokens rotate rotated --overlap 3650d").saveAs("rotated.token"),
}

// sealSegments fills enough segments for the index to merge them.
func sealSegments() (script []exchange) {
	padding := strings.Repeat("x", 900_000)
	for i := range 26 {
		script = append(script, post("POST /v1/streams/padding/a/events", padding,
			"Content-Type", "text/plain", "Ce-Type", "Filled", "Ce-Id", fmt.Sprint(i), "Ce-Source", "/test"))
	}
	return script
}

// buildOptionalIndexes reads by tag and by stream until the index has the tables that it builds only on demand.
func (s *session) buildOptionalIndexes() {
	t := s.t
	c := dial(t, s.p.grpc)
	ctx, cancel := context.WithTimeout(t.Context(), 5*testTimeout)
	defer cancel()
	until(t, ctx, "the index has tag and posting tables", func() bool {
		gesta(t, s.p.grpc, "", "read", "orders", "--query", "tag=vip")
		for range 1000 {
			for _, err := range c.Read(ctx, client.StreamScope("orders", "o-2"), client.ReadOptions{}).All() {
				must(t, err)
			}
		}
		found := map[string]bool{}
		_ = filepath.WalkDir(s.dir, func(path string, _ fs.DirEntry, _ error) error { // files may disappear meanwhile
			found[filepath.Ext(path)] = true
			return nil
		})
		return found[".tags"] && found[".postings"]
	})
}

// storeUnsealed adds a tag, a transaction and a tombstone to the last segment, and waits until the views have them.
var storeUnsealed = []exchange{
	command(`append orders/o-1 Shipped {"shipped":"2026-03-03T08:00:00Z"} --id 6 --tag vip --tag carrier:post ` +
		`--guard orders/o-2=1 --fail-if-events-match type=Shipped`),
	command("transact - --id t-2").with(addToBoth),
	command(`append orders/o-5 Placed {"customer":"dan","items":[{"sku":"nib"}]} --id 7 --tag vip`),
	command("streams delete orders/o-5 --yes"),
	sqlCommand("select count(*) from orders, lines, history, tallies"),
}

var readViews = []exchange{
	sqlCommand("select * from orders order by key"),
	sqlCommand("select * from lines order by key, item_index"),
	sqlCommand("select * from history order by key, revision"),
	sqlCommand("select * from tallies order by key"),
	sqlCommand("select key from orders where customer = 'ann' order by key"),
	sqlCommand("select key from orders where placed > '2026-03-03' order by placed, total"),
	sqlCommand("select key from orders_search where orders_search match search_terms('cafe') order by key"),
	sqlCommand("select * from events where topic = 'orders' and has_tag(tags, 'vip') order by offset"),
	jsonCommand("read orders --query type=Placed,tag=customer:ann --query tag=carrier:post"),
	jsonCommand("read orders/o-2"),
	jsonCommand("read tally --commit-ends"),
}

// continueViewsScript and reopenViewsScript do not depend on the time that has passed since the recording.
var (
	continueViewsScript = withCheckpoints(slices.Concat(readViews, []exchange{
		jsonCommand("get view"),
		command("append orders/o-6 Placed {} --fail-if-events-match tag=customer:bob"),
		command("append orders/o-6 Placed {} --fail-if-events-match tag=carrier:post"),
		command(`append orders/o-2 Shipped {"note":"cafeteria"} --id 8 --tag vip --fail-if-events-match tag=unused`),
		jsonCommand("transact - --id t-3").with(addToBoth),
		command("streams delete orders/o-1 --yes"),
	}, readViews))
	reopenViewsScript = slices.Concat([]exchange{
		jsonCommand("get"),
		jsonCommand("whoami --token-file {dir}/previous.token"),
		jsonCommand("whoami --token-file {dir}/rotated.token"),
	}, continueViewsScript)
)
