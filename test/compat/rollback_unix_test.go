//go:build unix

package compat

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/test/testkit"
)

const itemsIngestable = `
ingestable = {name = "Items", type = "sql"}
[sql]
dialect = "postgres"
connectionString = "${SHOP}"
topic = "items"
tables = ["items"]
primaryKey = "id"
mapAllColumns = true
`

// TestCommittedKeepsRollback posts the first ingestable after an upgrade. It gets the exact format, which needs level 9,
// if and only if the release that created the cluster has that level. Either way, the release can run it again.
func TestCommittedKeepsRollback(t *testing.T) {
	t.Parallel()
	forEachReleaseThat(t, release.hasViews, func(t *testing.T, r release) {
		t.Parallel()
		old, data := r.binary(t), t.TempDir()
		db, url := startItemsDatabase(t)
		var addr string
		startMode := func(program string) *process {
			addr = testkit.FreeAddr(t)
			return start(t, program, []string{"COMMITTED_API_ADDR=" + addr, "SHOP=" + url}, "as", "committed", "--data", data)
		}
		p := startMode(old)
		postDocument(t, addr, "type/items", `type = {name = "Items"}`)
		p.stop(t)

		p = startMode(current(t))
		postDocument(t, addr, "ingestable/items", itemsIngestable)
		source := gesta(t, p.grpc, "", "get", "source", "-o", "json")
		if exact := strings.Contains(source, `"exact_format":true`); exact != r.hasDeployments() {
			t.Errorf("exact_format should be %v: %s", r.hasDeployments(), source)
		}
		if r.hasDeployments() {
			expectFeatureLevel(t, p, meta.FeatureDeployments)
		}
		awaitItem(t, p, "pen")
		p.stop(t)

		p = startMode(old)
		execSQL(t, db, "insert into items values (2, 'ink', 20.75)")
		awaitItem(t, p, "ink")
		p.stop(t)
	})
}

func awaitItem(t *testing.T, p *process, name string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	until(t, ctx, "the item "+name+" is captured", func() bool {
		return strings.Contains(httpGet(t, p.http, "/v1/shards/1/events"), `"`+name+`"`)
	})
}

// postDocument stores a document through Committed's API.
func postDocument(t *testing.T, addr, path, text string) {
	t.Helper()
	response, err := http.Post("http://"+addr+"/v1/"+path, "text/toml", strings.NewReader(text))
	must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("POST %s: status %d, %v: %s", path, response.StatusCode, err, body)
	}
}
