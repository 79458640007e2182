package overlap

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestFindAgainstModel lets two readers split the same transactions differently. The second starts at any transaction,
// and the first stops after any of its commits.
func TestFindAgainstModel(t *testing.T) {
	random := rand.New(rand.NewPCG(testkit.Seed(), 0))
	count := func(commits []Commit) (n int) {
		for _, c := range commits {
			n += len(c)
		}
		return n
	}
	for range 2000 {
		var imported, captured []Commit
		start, missed := random.IntN(8), 0
		for txn := range 10 {
			keys := random.Perm(6)[:1+random.IntN(6)]
			split := func() (parts []Commit) {
				for part := range slices.Chunk(keys, 1+random.IntN(6)) {
					c := Commit{}
					for _, key := range part {
						c[fmt.Sprint(key)] = Sum(fmt.Sprint(txn))
					}
					parts = append(parts, c)
				}
				return parts
			}
			imported = append(imported, split()...)
			if txn < start {
				missed += len(keys)
			} else {
				captured = append(captured, split()...)
			}
		}
		imported = imported[:random.IntN(len(imported)+1)]
		m := Find(imported, captured)
		if got, want := count(captured[:m.Commits])+len(m.Keys), max(count(imported)-missed, 0); got != want {
			t.Fatalf("got an overlap of %d changes, want %d: %v and %v", got, want, imported, captured)
		}
	}
}

func TestRepetitionIsAmbiguous(t *testing.T) {
	commits := func(values string) (all []Commit) {
		for _, value := range values {
			all = append(all, Commit{"k": Sum(string(value))})
		}
		return all
	}
	for pair, want := range map[[2]string]bool{
		{"ababab", "abababab"}: true, {"aca", "ab"}: true, {"cabad", "abade"}: false, {"ca", "ab"}: false,
	} {
		if m := Find(commits(pair[0]), commits(pair[1])); m.IsEmpty() || m.Ambiguous != want {
			t.Errorf("%q: got %+v, want a match with Ambiguous = %v", pair, m, want)
		}
	}
}

func TestDigestIgnoresOnlyNotation(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{`1.50`, `1.5`}: true, {`1e+06`, `1000000.0`}: true, {`{"a":"\u003c","b":[0.0]}`, `{"b":[0], "a":"<"}`}: true,
		{`10`, `1`}: false, {`9007199254740993`, `9007199254740992`}: false, {`"1"`, `1`}: false, {`null`, `""`}: false,
	} {
		digest := func(value string) Digest { return ParseRow([]byte(`{"v":` + value + `}`)).Digest([]string{"v"}) }
		if got := digest(pair[0]) == digest(pair[1]); got != want {
			t.Errorf("%s: equal is %v, want %v", pair, got, want)
		}
	}
}
