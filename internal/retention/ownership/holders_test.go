package ownership

import (
	"slices"
	"strconv"
	"testing"

	"github.com/gesta-db/gesta/internal/retention/receipt"
)

func TestOmittedReasonsAreReported(t *testing.T) {
	sink := func(name, reason string) receipt.Holder {
		return receipt.Holder{Kind: receipt.HolderSink, Name: name, Reason: reason}
	}
	var full []receipt.Holder
	for i := range maxHolders {
		full = addHolder(full, sink("a", strconv.Itoa(i)))
	}
	got := addHolders(full, sink("a", "0"), sink("b", "first"), sink("a", "more"), sink("a", "even more"))
	want := []receipt.Holder{sink("b", "first"), sink("a", omittedReasons)}
	if !slices.Equal(got[maxHolders:], want) {
		t.Errorf("the holders beyond the limit are %v, want %v", got[maxHolders:], want)
	}
}
