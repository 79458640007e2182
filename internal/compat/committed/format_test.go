package committed

import (
	"errors"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestCapturedTypesKeepTheirFormat(t *testing.T) {
	const ingestable = `ingestable = {type = "sql"}
		[sql]
		dialect = "mysql"
		connectionString = "mysql://root@127.0.0.1:1/shop"
		topic = "TYPE"
		tables = "TYPE"
		primaryKey = "id"
		mappings = [{jsonName = "id", column = "id"}]`
	testcluster.Run(t, func(t *testing.T) {
		s := start(t)
		isEarlierRelease := false
		post := func(id, typeID string, wantExact bool) {
			t.Helper()
			exchange{"POST /v1/type/" + typeID, plainType, "200"}.check(t, s)
			own, _ := s.newSession(authz.Server())
			c, err := own.loadCatalog(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			// The node has no connectors, so the document is stored without being applied.
			e := c.get(document.KindIngestable, id)
			v := &version{Number: len(e.versions) + 1, Text: strings.ReplaceAll(ingestable, "TYPE", typeID)}
			err = errors.Join(v.parse(e.kind), own.prepare(t.Context(), c, e, v))
			if isEarlierRelease {
				v.ExactFormat = nil
			}
			if err := errors.Join(err, own.store(t.Context(), e, v)); err != nil {
				t.Fatal(err)
			}
			source, err := own.source(t.Context(), c, v)
			if err != nil || source.Committed[0].ExactFormat != wantExact {
				t.Errorf("ingestable %s became %+v, %v", id, source, err)
			}
		}
		isEarlierRelease = true
		post("first", "old", false)
		isEarlierRelease = false
		post("first", "old", false)
		exchange{"DELETE /v1/ingestable/first", "", "200"}.check(t, s)
		post("second", "old", false)
		post("third", "new", true)
		post("third", "new", true)
	})
}
