package cdcoracle

import (
	"slices"
	"testing"
)

// shrink returns a smaller script for which fails still returns true. table is the table that diverged, if known.
// Each call of fails replays a script, so the reductions that usually remove the most come first.
func shrink(s script, table string, fails func(script) bool) script {
	for _, irrelevant := range []func(step) bool{
		func(s step) bool { return s.rejected || table != "" && s.table != "" && s.table != table },
		func(s step) bool { return s.action == killDatabase || s.action == killTarget },
		func(s step) bool { return s.action == killNode || s.action == startNode || s.action == pauseSource },
	} {
		if smaller := s.without(irrelevant); len(smaller) < len(s) && fails(smaller) {
			s = smaller
		}
	}
	for {
		before := s.String()
		s = minimize(s, fails)
		s = s.withColumns(minimize(s.optionalColumns(), func(keep []string) bool { return fails(s.withColumns(keep)) }))
		if s.String() == before {
			return s
		}
	}
}

// minimize removes ever smaller runs of elements for as long as fails returns true (delta debugging). It works from
// the end, because later steps depend on earlier ones.
func minimize[S ~[]E, E any](all S, fails func(S) bool) S {
	for size := (len(all) + 1) / 2; size > 0; size /= 2 {
		for end := len(all); end > 0; end -= size {
			if smaller := slices.Concat(all[:max(end-size, 0)], all[end:]); fails(smaller) {
				all = smaller
			}
		}
	}
	return all
}

func TestShrinkRemovesStepsAndColumns(t *testing.T) {
	columns := optional("a", ", a int") + optional("b", ", b int")
	s := script{
		{sql: "create table t1 (id int" + columns + ")", table: "t1"}, {sql: "create table t2 (id int)", table: "t2"},
		{action: applySource}, {action: killNode}, {sql: "delete from t1", table: "t1"},
		{sql: "--\n-- header\ntruncate t1", table: "t1"}, {sql: "nonsense", rejected: true}, {action: checkTargets},
	}
	const want = "create table t1 (id int, b int);\n-- gesta: apply\n--\n-- header\ntruncate t1;\n"
	got := shrink(s, "t1", func(s script) bool {
		return slices.Contains(s.optionalColumns(), "b") && slices.Contains(s, step{action: applySource}) &&
			slices.Contains(s, step{sql: "--\n-- header\ntruncate t1", table: "t1"})
	})
	if got.String() != want {
		t.Errorf("shrunk script:\n%s\nwant:\n%s", got, want)
	}
	if parsed, err := parseScript(want); err != nil || len(parsed) != 3 || parsed.String() != want {
		t.Errorf("parsed script has %d steps (error: %v):\n%s", len(parsed), err, parsed)
	}
}
