package integration

import (
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const enforcedSchema = `
kind: schema
name: placed
topic: orders
type: Placed
mode: enforce
versions:
  0: {json: {required: [buyer], properties: {buyer: {type: string}}}}
`

func applyAt(t *testing.T, n *testcluster.Node, text string) *gestav1.ApplyResourcesResponse {
	t.Helper()
	resources := gestav1.NewResourcesClient(n.Gateway().AdminConn(serverCaller))
	done, err := resources.ApplyResources(testcluster.Context(t), &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Text: []byte(text)}}})
	if err != nil {
		t.Fatal(err)
	}
	return done
}

func appendAt(t *testing.T, n *testcluster.Node, data string) error {
	t.Helper()
	c := n.PinnedClient()
	defer c.Close()
	_, err := c.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: "1", Events: []client.Event{{Type: "Placed", Data: []byte(data)}}})
	return err
}

// Once an apply has returned, every node rejects events that violate the schema, also after a failover.
func TestSchemasAreEnforcedOnAllNodes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.AwaitVoters(1, "n1", "n2", "n3")
		if err := appendAt(t, c.Node("n1"), `{}`); err != nil {
			t.Fatal(err)
		}
		done := applyAt(t, c.Node("n2"), enforcedSchema)
		if notes := strings.Join(done.GetEffects()[0].GetNotes(), "\n"); !strings.Contains(notes, "rejected starting at position") || !strings.Contains(notes, "data.buyer is missing") {
			t.Errorf("the apply reported: %s", notes)
		}
		refuses := func() {
			t.Helper()
			for _, n := range c.Running() {
				if err := appendAt(t, n, `{"buyer": 4111}`); client.CodeOf(err) != client.CodeInvalid || strings.Contains(err.Error(), "4111") {
					t.Errorf("through %s: %v", n.Name, err)
				}
			}
		}
		refuses()
		list, err := gestav1.NewSchemasClient(c.Node("n3").Gateway().AdminConn(serverCaller)).ListSchemas(testcluster.Context(t), &gestav1.ListSchemasRequest{})
		if err != nil || len(list.GetSchemas()) != 1 || len(list.GetSchemas()[0].GetMisfits()) != 1 || list.GetSchemas()[0].GetMisfits()[0].GetRefused() < 3 {
			t.Errorf("counted: %v, %v", list, err)
		}
		c.Crash(c.Leader(1))
		refuses()
	})
}

// A derived event that violates its schema is replaced by a gesta.refused event.
func TestDerivedEventsAreValidated(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		applyAt(t, n, enforcedSchema+"---\nkind: source\nname: all\ntopic: orders\nfrom: start\nevents: {topic: carts, type: Placed, data: data}\n")
		c := n.Client()
		defer c.Close()
		for _, data := range []string{`{"buyer": 4111}`, `{"buyer": "Ann"}`} {
			if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "carts", Key: "1", Events: []client.Event{{Type: "Filled", Data: []byte(data)}}}); err != nil {
				t.Fatal(err)
			}
		}
		made := c.Read(testcluster.Context(t), client.TopicScope("orders"), client.ReadOptions{Follow: true})
		defer made.Close()
		for _, want := range []string{"gesta.refused data.buyer is a number, but must be a string", "Placed Ann"} {
			e, err := made.Next()
			typ, what, _ := strings.Cut(want, " ")
			if err != nil || e.Type != typ || !strings.Contains(string(e.Data), what) || strings.Contains(string(e.Data), "4111") {
				t.Fatalf("got %+v, %v; want %s", e, err, want)
			}
		}
	})
}
