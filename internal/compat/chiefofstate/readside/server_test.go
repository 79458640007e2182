package readside

import (
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/auth/authz"
	"github.com/gesta-db/gesta/internal/gateway"
)

func TestSubscriptionsExistWhenServerOpens(t *testing.T) {
	at, _ := serveRead(t, &readHandler{})
	began := time.Now()
	d := deploy(t, 9, enabledDefinition(Definition{ID: "reads", Handler: at}))
	waited := time.Since(began) >= applyTimeout // the server then opens without them
	conn := d.gateway.Load().AdminConn(gateway.Caller{Name: "test", Local: true, Identity: authz.Server()})
	request := &gestav1.GetResourceRequest{Kind: "subscription", Name: "reads"}
	if _, err := gestav1.NewResourcesClient(conn).GetResource(testContext(t), request); err != nil && !waited {
		t.Errorf("the server opened before its read side was applied: %v", err)
	}
}
