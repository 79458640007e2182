package committed

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestAudit(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := start(t)
		s.Anonymous = authz.NewIdentity("token:shop")
		own, _ := s.newSession(authz.Server())
		files := []*gestav1.ResourceFile{{Text: []byte("{kind: audit, name: main, callers: [orders], topic: audit}")}}
		_, err := gestav1.NewResourcesClient(own.admin).ApplyResources(t.Context(), &gestav1.ApplyResourcesRequest{Files: files})
		if err != nil {
			t.Fatal(err)
		}
		exchange{"POST /v1/type/orders", "[type]", "400"}.check(t, s)
		exchange{"POST /v1/type/orders", plainType, "200"}.check(t, s)
		exchange{"POST /v1/proposal", `{"entities": [{"typeId": "orders", "key": "a", "data": {}}]}`, "200"}.check(t, s)
		exchange{"GET /v1/type", "", "200"}.check(t, s)

		var got []string
		for _, topic := range []string{"audit", "orders"} {
			err := own.scan(t.Context(), readAfter(topic, position.Position{}), func(e *eventwire.Recorded, _ position.Position) bool {
				var r struct{ Operation, Target, Code string }
				if json.Unmarshal(e.Data, &r) == nil && r.Operation != "Resources.ApplyResources" {
					got = append(got, fmt.Sprint(e.Caller, r))
				}
				return true
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		const post = "{token:shop audit} {Committed POST /v1/type/{id} orders "
		want := []string{post + "}", post + "invalid_type_config}", post + "}", post + "}", "{token:shop } {  }"}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}

		newestRecord := func() (offset uint64, data string) {
			last, _, err := own.lastEvent(t.Context(), readAfter("audit", position.Position{}))
			if err != nil {
				t.Fatal(err)
			}
			return last.Offset, string(last.Data)
		}
		exchange{"POST /v1/import", "{}", "409"}.check(t, s)
		if _, data := newestRecord(); !strings.Contains(data, "Committed POST /v1/import") {
			t.Errorf("after an import, the newest record is %s", data)
		}
		exchange{"POST /v1/syncable/hook", hook, "200"}.check(t, s)
		before, _ := newestRecord()
		err = own.reconcile(t.Context(), time.Now().Add(time.Hour))
		if after, data := newestRecord(); err != nil || after != before {
			t.Errorf("after a reconciliation without changes (%v), the newest record is %s", err, data)
		}
	})
}
