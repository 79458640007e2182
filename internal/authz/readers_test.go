package authz

import (
	"slices"
	"strconv"
	"testing"
)

// Searching all rules for each subject would take billions of steps here.
func TestReadersOfManyRules(t *testing.T) {
	const n = 20_000
	var rules []Rule
	for i := range n {
		subjects := []string{"token:" + strconv.Itoa(i)}
		rules = append(rules, Rule{Subjects: subjects, Actions: []Action{Read}, Topics: []string{"totals", "orders"}})
		if i != 7 {
			rules = append(rules, Rule{Subjects: subjects, Actions: []Action{Read}, Topics: []string{"pay*"}})
		}
	}
	if got := ReadersOf(rules, "totals", []string{"orders", "payments", "payouts"}); !slices.Equal(got, []string{"token:7"}) {
		t.Errorf("got %d subjects, want only token:7", len(got))
	}
}
