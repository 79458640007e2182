package apply

import (
	"testing"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/resource"
)

// singleRuleStore is a Store with one rule.
type singleRuleStore struct {
	Store
	spec string
}

func (r singleRuleStore) Resources(string) ([]resource.Resource, uint64, <-chan struct{}) {
	return []resource.Resource{{Kind: resource.KindAccess, Name: "admins", Versions: []resource.Version{{Spec: []byte(r.spec)}}}}, 0, nil
}

// The lockout check for a deletion must see the remaining rules. Deleting an issuer removes its subjects.
func TestLockoutCheckOnDeletion(t *testing.T) {
	var left []authz.Rule
	s := New(Options{
		Store: singleRuleStore{spec: `{"subjects":["token:ops","user:corp/ann","group:corp/admins","user:corporate/bob"],"actions":["admin"]}`},
		CheckRules: func(_ admin.Caller, rules, _ []authz.Rule, _ bool) (map[string][]string, error) {
			left = rules
			return nil, nil
		},
	})
	for _, c := range []struct {
		kind, name string
		want       int // number of remaining subjects
	}{{resource.KindIssuer, "corp", 2}, {resource.KindIssuer, "other", 4}, {resource.KindAccess, "admins", 0}} {
		if err := s.checkers[c.kind].checkDeletion(t.Context(), &resource.Resource{Name: c.name}, false); err != nil {
			t.Fatal(err)
		}
		n := 0
		for _, r := range left {
			n += len(r.Subjects)
		}
		if n != c.want {
			t.Errorf("%s %s: %d subjects are left, want %d: %v", c.kind, c.name, n, c.want, left)
		}
	}
}
