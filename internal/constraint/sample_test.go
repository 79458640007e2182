package constraint_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestApplyWarnsIfNoEntityClaimsAValue(t *testing.T) {
	onNode(t, func(x fixture, _ *testcluster.Node) {
		check := func(field string, wantWarning bool) {
			x.Helper()
			text := fmt.Appendf(nil, "{kind: unique, name: u, topic: member, where: has(%s), value: %[1]s}", field)
			effects, _, err := x.db.Apply(x.Context(), []client.Declarations{{Text: text}}, client.DryRun())
			x.must(err)
			if strings.Contains(fmt.Sprint(effects[0].Notes), "claims a value") != wantWarning {
				x.Errorf("%s: got %q, want a warning: %v", field, effects[0].Notes, wantWarning)
			}
		}
		x.serve(x.db, members())
		check("state.nick_name", false) // there are no entities yet
		x.accepts("a=a", "b=b,bob", "c=c")
		check("state.nick", false)
		check("state.nick_name", true)
	})
}
