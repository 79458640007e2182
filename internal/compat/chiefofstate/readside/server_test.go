package readside

import (
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestSubscriptionsExistWhenServerOpens(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		at, _ := serveRead(t, &readHandler{})
		d := deploy(t, 9, enabledDefinition(Definition{ID: "reads", Handler: at}))
		conn := d.node.Gateway().AdminConn(gateway.Caller{Name: "test", Local: true, Identity: authz.Server()})
		request := &gestav1.GetResourceRequest{Kind: "subscription", Name: "reads"}
		if _, err := gestav1.NewResourcesClient(conn).GetResource(testcluster.Context(t), request); err != nil {
			t.Errorf("the server opened before its read side was applied: %v", err)
		}
	})
}
