package event

import "testing"

func TestRewritesOfAKeyThatIsErasedRepeatedly(t *testing.T) {
	const uses = 8
	var last Rewrite
	for use := uint64(1); use <= uses; use++ {
		for _, removal := range []uint64{0, 100 + use, 100 + use} { // pending, complete, and requested again
			e := Erasure{End: 2 * use, Removal: removal, Rewritten: last}
			last = e.LastRewrite()
		}
	}
	for use := uint64(1); use <= uses; use++ {
		if got, want := last.Covering(2*use).Removal, 100+max(use, uses-maxEarlierRewrites); got != want {
			t.Errorf("use %d waits for removal %d, want %d", use, got, want)
		}
	}
}
