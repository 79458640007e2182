package sqlite

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/apd/v3"
)

func TestSmallQuotientsEqualGeneralOnes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	operand := func() *apd.Decimal {
		limit := int64(math.Pow10(1 + random.IntN(halfDigits)))
		// A power of two makes the quotient end, sometimes with exactly half of the last digit.
		choices := []int64{1 + random.Int64N(limit-1), limit - 1, limit / 10, 1 << random.IntN(57)}
		d := apd.New(choices[random.IntN(len(choices))], random.Int32N(11)-7)
		d.Negative = random.IntN(2) == 0
		return d
	}
	for range 20_000 {
		x := operand()
		y := operand()
		var got, want apd.Decimal
		if _, err := quotient.Quo(&want, x, y); err != nil {
			t.Fatal(err)
		}
		want.Reduce(&want)
		divideSmall(&got, x, y)
		if got.CmpTotal(&want) != 0 {
			t.Fatalf("%v / %v: got %v, want %v", x, y, &got, &want)
		}
	}
}
