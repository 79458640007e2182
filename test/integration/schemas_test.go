package integration

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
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

func applyAt(t *testing.T, n *node.Node, text string) *gestav1.ApplyResourcesResponse {
	t.Helper()
	resources := gestav1.NewResourcesClient(n.Gateway().AdminConn(serverCaller))
	done, err := resources.ApplyResources(testContext(t), &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Text: []byte(text)}}})
	if err != nil {
		t.Fatal(err)
	}
	return done
}

func appendAt(t *testing.T, n *node.Node, data string) error {
	t.Helper()
	c, err := client.New(client.Options{Addrs: []string{n.Addr()}, Timeout: testTimeout})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = c.Append(testContext(t), client.Append{Topic: "orders", Key: "1", Events: []client.Event{{Type: "Placed", Data: []byte(data)}}})
	return err
}

// Once an apply has returned, every node rejects events that violate the schema, also after a failover.
func TestSchemasAreEnforcedOnAllNodes(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.voters(1, "n1", "n2", "n3")
	if err := appendAt(t, c.nodes["n1"], `{}`); err != nil {
		t.Fatal(err)
	}
	done := applyAt(t, c.nodes["n2"], enforcedSchema)
	if notes := strings.Join(done.GetEffects()[0].GetNotes(), "\n"); !strings.Contains(notes, "rejected starting at position") || !strings.Contains(notes, "data.buyer is missing") {
		t.Errorf("the apply reported: %s", notes)
	}
	refuses := func() {
		t.Helper()
		for name, n := range c.nodes {
			if err := appendAt(t, n, `{"buyer": 4111}`); client.CodeOf(err) != client.CodeInvalid || strings.Contains(err.Error(), "4111") {
				t.Errorf("through %s: %v", name, err)
			}
		}
	}
	refuses()
	list, err := gestav1.NewSchemasClient(c.nodes["n3"].Gateway().AdminConn(serverCaller)).ListSchemas(testContext(t), &gestav1.ListSchemasRequest{})
	if err != nil || len(list.GetSchemas()) != 1 || len(list.GetSchemas()[0].GetMisfits()) != 1 || list.GetSchemas()[0].GetMisfits()[0].GetRefused() < 3 {
		t.Errorf("counted: %v, %v", list, err)
	}
	c.kill(c.leader(1))
	refuses()
}

// A derived event that violates its schema is replaced by a gesta.refused event.
func TestDerivedEventsAreValidated(t *testing.T) {
	n := start(t, testConfig(t, t.TempDir()))
	applyAt(t, n, enforcedSchema+"---\nkind: source\nname: all\ntopic: orders\nfrom: start\nevents: {topic: carts, type: Placed, data: data}\n")
	c, err := client.New(client.Options{Addrs: []string{n.Addr()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, data := range []string{`{"buyer": 4111}`, `{"buyer": "Ann"}`} {
		if _, err := c.Append(testContext(t), client.Append{Topic: "carts", Key: "1", Events: []client.Event{{Type: "Filled", Data: []byte(data)}}}); err != nil {
			t.Fatal(err)
		}
	}
	made := c.Read(testContext(t), client.TopicScope("orders"), client.ReadOptions{Follow: true})
	defer made.Close()
	for _, want := range []string{"gesta.refused data.buyer is a number, but must be a string", "Placed Ann"} {
		e, err := made.Next()
		typ, what, _ := strings.Cut(want, " ")
		if err != nil || e.Type != typ || !strings.Contains(string(e.Data), what) || strings.Contains(string(e.Data), "4111") {
			t.Fatalf("got %+v, %v; want %s", e, err, want)
		}
	}
}
