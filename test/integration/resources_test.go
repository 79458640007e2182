package integration

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/testcluster"
)

// Every example resource can be applied, and applied again without changes, even while the external systems are
// unreachable.
func TestResourceExamples(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		away := func(source.Environment, *resource.Source) (source.Connector, error) {
			return nil, errs.New(errs.Unavailable, "the database does not answer")
		}
		n := testcluster.StartNode(t, node.WithSources(map[string]source.Factory{"postgres": away, "mysql": away, "kafka": away}), node.WithBackedTopics(nil, away))
		c := n.Client()
		defer c.Close()
		files, err := filepath.Glob("../../examples/resources/*.yaml")
		if err != nil || len(files) < 5 {
			t.Fatal(files, err)
		}
		for _, action := range []string{"created", "unchanged"} {
			for _, name := range files {
				text, err := os.ReadFile(name)
				if err != nil {
					t.Fatal(err)
				}
				effects, _, err := c.Apply(t.Context(), []client.Declarations{{Name: filepath.Base(name), Text: text}}, client.Force())
				if err != nil {
					t.Error(err)
				}
				for _, e := range effects {
					if e.Action != action {
						t.Errorf("%s %s is %s, want %s", e.Kind, e.Name, e.Action, action)
					}
				}
			}
		}
	})
}
