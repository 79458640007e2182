package goethe

import (
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/compat/goethe/goethepb"
	"github.com/gesta-db/gesta/test/testcluster"
)

// TestEnforcedMode checks that clients have exactly the permissions of the compat_subject setting.
func TestEnforcedMode(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		config := testcluster.DefaultConfig(t)
		config.CompatSubject = "token:shop"
		c := start(t, config)
		c.produce(t, "secret", "a")
		as := c.node.Gateway().AdminConn(internalCaller())
		rule := "kind: access\nname: shop\nsubjects: [\"token:shop\"]\nactions: [read, append]\ntopics: [orders]\n"
		_, err := gestav1.NewResourcesClient(as).ApplyResources(testcluster.Context(t), &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Text: []byte(rule)}}})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := gestav1.NewAccessClient(as).CloseAccess(testcluster.Context(t), &gestav1.CloseAccessRequest{Force: true}); err != nil {
			t.Fatal(err)
		}
		c.expectPayloads(t, "one", "orders", "2200-01-01", "")
		c.produce(t, "orders", "a")
		c.expectPayloads(t, "one", "orders", "", "a")
		c.expectPayloads(t, "one", "orders", "", "a") // the cursor needs no extra permission
		_, err = c.Produce(testcluster.Context(t), &goethepb.Event{Topic: &goethepb.Topic{Id: "secret"}, Payload: []byte("b")})
		if status.Code(err) != codes.PermissionDenied {
			t.Errorf("an event in another topic: %v", err)
		}
		if got, err := c.consume(testcluster.Context(t), sharedConsumer, "secret", "", 0); status.Code(err) != codes.PermissionDenied || len(got.ids) > 0 {
			t.Errorf("another topic as a shared consumer: %v, %v", got, err)
		}
		c.join(t, "orders").finish(t) // the group needs no extra permission
		for _, id := range []string{"", "0", "0000000000000000001", "1999-01-01", "2200-01-01"} {
			if got, err := c.consume(testcluster.Context(t), "one", "secret", id, 0); status.Code(err) != codes.PermissionDenied || len(got.ids) > 0 {
				t.Errorf("another topic from %q: %v, %v", id, got, err)
			}
		}
	})
}
