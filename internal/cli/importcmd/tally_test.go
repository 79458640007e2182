package importcmd

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestTallyMatchesMap(t *testing.T) {
	counts := newTally(16 << 10) // the first table fits, and later ones are files
	defer counts.close()
	want := map[string]int64{}
	random := rand.New(rand.NewPCG(1, 1))
	for range 6000 {
		s, delta := fmt.Sprint(random.IntN(2000)), random.Int64N(4)-1
		if got, err := counts.add(s, delta); got != want[s] || err != nil {
			t.Fatalf("%s: got %d, %v; want %d", s, got, err, want[s])
		}
		want[s] = max(0, want[s]+delta)
	}
	if counts.table.file == nil {
		t.Error("the table is still in memory")
	}
}
