package committed

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestTypes(t *testing.T) {
	testkit.Slow(t, "starts a jq process")
	t.Parallel()
	s := start(t)
	upsert := func(typ, data string) string {
		return `{"entities": [{"typeId": "` + typ + `", "data": ` + data + `}]}`
	}
	withFormat := func(draft string) string {
		return plainType + "schemaType = 'JSONSchema'\nvalidate = 1\nschema = '{" + draft + `"properties": {"format": {"type": "string", "format": "date"}}}'`
	}
	const proto = `[type]
name = 'Order'
schemaType = 'Protobuf'
validate = 1
schema = 'syntax = "proto3"; package shop; import "google/protobuf/timestamp.proto"; message Order { int32 order_id = 1; google.protobuf.Timestamp at = 2; }'`
	const events, migration = plainType + "entityKind = 'event'\n", "[type]\nname = 'Next'\n[migration]\n"
	for _, x := range []exchange{
		{"POST /v1/type/new", withFormat(""), "200"},
		{"POST /v1/proposal", upsert("new", `{"format": "today"}`), "200"},
		{"POST /v1/proposal", upsert("new", `{"format": 1}`), "400 schema_validation_failed"},
		{"POST /v1/type/old", withFormat(`"$schema": "http://json-schema.org/draft-07/schema#", `), "200"},
		{"POST /v1/proposal", upsert("old", `{"format": "today"}`), "400 schema_validation_failed"},

		{"POST /v1/type/kind", plainType + "entityKind = 'delta'", "400 type.entityKind"},
		{"POST /v1/type/kind", plainType + "discriminator = '$.a'", "400 type.discriminator"},
		{"POST /v1/type/kind", events + "discriminator = '$..a'", "400 type.discriminator"},
		{"POST /v1/type/kind", plainType, "200"},
		{"POST /v1/type/kind", events + "discriminator = '$.a'", `200 "version":1}`},
		{"POST /v1/type/kind", events + "discriminator = '$.b'", `200 "version":1}`},
		{"POST /v1/type/kind", plainType, "400 must stay event"},

		{"POST /v1/type/proto", strings.Replace(proto, "int32", "int", 1), "400 type.schema cannot be compiled"},
		{"POST /v1/type/proto", strings.Replace(proto, "'Order'", "'Other'", 1), "400 type.name"},
		{"POST /v1/type/qualified", strings.Replace(proto, "'Order'", "'shop.Order'", 1), "200"},
		{"POST /v1/type/proto", proto, "200"},
		{"POST /v1/proposal", upsert("proto", `{"orderId": 1, "at": "2026-01-01T00:00:00Z"}`), "200"},
		{"POST /v1/proposal", upsert("proto", `{"other": 1}`), "400 schema_validation_failed"},
		{"POST /v1/proposal", upsert("proto", `{"at": "today"}`), "400 schema_validation_failed"},
		{"GET /proposal?type=proto", "", `200 {\"orderId\": 1,`},

		{"POST /v1/type/jq", plainType, "200"},
		{"POST /v1/type/jq", migration + "transform = '.a |'", "400 migration.transform is invalid"},
		{"POST /v1/type/jq", migration + "transform = '.a + 1'\nvalidateAgainst = '{\"a\": []}'", "400 migration.transform fails"},
		{"POST /v1/type/jq", migration + "transform = '.'\nvalidateAgainst = '{'", "400 migration.validateAgainst"},
		{"POST /v1/type/jq", migration + "transform = '.a + 1'\nvalidateAgainst = '{\"a\": 1}'", `200 "version":2}`},
		{"POST /v1/type/jq", migration + "transform = '.a + 2'", `200 "version":2}`},
		{"POST /v1/type/jq/migration-retry/1", "", "404"},
		{"GET /v1/type/jq/pipeline", "", `200 {"topic":"jq","headIndex":0,"syncables":[],"caughtUp":true}`},

		{"GET /v1/syncable/any/deadletter", "", "405 errors"},
		{"POST /v1/membership", `{"id": 0, "url": "http://127.0.0.1:1"}`, "400 invalid_member"},
		{"POST /v1/membership/x/promote", "", "400 invalid_member_id"},
		{"POST /v1/membership/9/promote", "", "400 not_a_learner"},
		{"DELETE /v1/membership/9", "", "204"},
	} {
		x.check(t, s)
	}

	now := time.Now().UTC()
	query := "?start=" + now.Add(-72*time.Hour).Format(time.RFC3339) + "&end=" + now.Add(4728*time.Hour).Format(time.RFC3339) // intervals of two days
	var points []graphPoint
	_ = json.Unmarshal([]byte(exchange{"GET /type/proto" + query, "", "200"}.check(t, s)), &points)
	if len(points) != 100 || points[0].Y != 0 || points[1].Y != 1 || points[2].Y != 0 || !points[1].X.Equal(now.Truncate(time.Second).Add(24*time.Hour)) {
		t.Errorf("the graph is %v", points)
	}
}

// Earlier releases generated a deletion for each row of a truncated table.
func TestScrubKeepsRowsOfEarlierTruncations(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := start(t)
		exchange{"POST /v1/type/orders", plainType, "200"}.check(t, s)
		own, _ := s.newSession(authz.Server())
		row := func(key string, deleted time.Time) event.AppendSpec {
			captured := map[string]string{resource.MetadataEntityKey: key}
			return event.AppendSpec{Topic: "orders", Key: key, Events: []event.Event{
				{Type: resource.TypeUpsert, Metadata: captured, Data: fmt.Appendf(nil, `"row %s"`, key)}, {Type: resource.TypeDelete, Metadata: captured, Time: deleted},
			}}
		}
		truncation := event.AppendSpec{Topic: "orders", Events: []event.Event{{Type: "TableTruncated", Time: time.Unix(2, 0)}}}
		other := event.AppendSpec{Topic: "orders", Key: "other", Events: []event.Event{{Type: "TableTruncated", Time: time.Unix(1, 0)}}}
		if err := own.append(t.Context(), row("deleted", time.Unix(1, 0)), row("truncated", time.Unix(2, 0)), truncation, other); err != nil {
			t.Fatal(err)
		}
		testkit.Eventually(t, "the scrub", func() bool {
			exchange{"POST /v1/scrub", "", "202"}.check(t, s)
			return !strings.Contains(exchange{"GET /proposal?type=orders", "", "200 row truncated"}.check(t, s), "row deleted")
		})
	})
}

// The upserts arrive between a sweep's last read and its deletions.
func TestSweepRestoresOvertakenUpserts(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := start(t)
		exchange{"POST /v1/type/orders", plainType, "200"}.check(t, s)
		own, _ := s.newSession(authz.Server())
		change := func(table, typ, key string) event.AppendSpec {
			e := event.Event{Type: typ, Metadata: map[string]string{resource.MetadataEntityKey: key}}
			if typ == resource.TypeUpsert {
				e.Data = []byte("1")
			} else if table == "old" {
				e.Metadata[resource.MetadataReconciled] = "true"
			}
			spec := event.AppendSpec{Topic: "orders", Key: table + "/" + key, Events: []event.Event{e}}
			if err := own.append(t.Context(), spec); err != nil {
				t.Fatal(err)
			}
			return spec
		}
		change("new", resource.TypeUpsert, "overtaken")
		change("new", resource.TypeUpsert, "deleted")
		change("new", resource.TypeUpsert, "moved")
		change("new", resource.TypeDelete, "deleted")
		deletions := map[string]event.AppendSpec{}
		for _, key := range []string{"overtaken", "deleted", "moved", "stale"} {
			deletions[key] = change("old", resource.TypeDelete, key)
		}
		change("third", resource.TypeUpsert, "moved")
		end, err := own.endOf(t.Context(), "orders")
		var repeated []string
		err = errors.Join(err, own.restoreOvertaken(t.Context(), "orders", position.Position{}, deletions),
			own.scan(t.Context(), entitiesAfter("orders", end), func(e *eventwire.Recorded, _ position.Position) bool {
				repeated = append(repeated, e.Type, e.Key, entityKey(e), string(e.Data))
				return true
			}))
		if got := strings.Join(repeated, " "); err != nil || got != "upsert new/overtaken overtaken 1" {
			t.Errorf("repeated %q, %v", got, err)
		}
	})
}

func TestRequestsWaitForTheStart(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		s := &Server{Options: Options{Settings: &Settings{}}, ctx: t.Context(), opened: make(chan struct{}), started: make(chan struct{})}
		answered := make(chan struct{})
		go func() {
			s.serveRoute(route{timeout: requestTimeout}, httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil))
			close(answered)
		}()
		for _, stage := range []chan struct{}{s.opened, s.started} {
			synctest.Wait()
			select {
			case <-answered:
				t.Fatal("the request was answered before the node had started")
			default:
				close(stage)
			}
		}
		<-answered
	})
}
