package postgres

import "testing"

func TestLagExcludesUncapturedWAL(t *testing.T) {
	u := slotUsage{confirmed: 100, end: 500}
	for uncaptured, want := range map[*walRange]uint64{
		nil:                  400,
		{from: 100, to: 500}: 0,
		{from: 100, to: 600}: 0,
		{from: 100, to: 450}: 50,
		{from: 200, to: 500}: 400, // a captured change is not confirmed yet
		{from: 10, to: 20}:   400,
	} {
		if got := u.lag(uncaptured); got != want {
			t.Errorf("the lag with the uncaptured range %v is %d, want %d", uncaptured, got, want)
		}
	}
}
