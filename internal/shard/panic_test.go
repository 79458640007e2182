package shard

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// A connector's guard must not hide a panic of the storage core that it called.
func TestStoragePanicIsNotContained(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a panic raised in package shard was contained")
		}
	}()
	_ = errs.Guard(func() error {
		return errs.Guard(func() error { panic("invariant violated") })
	})
}
