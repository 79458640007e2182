package entity

import (
	"testing"

	"github.com/gesta-db/gesta/internal/schema/declared"
)

// A snapshot has the numbers of Protobuf fields and enum values, so a new name loses nothing.
func TestProtobufRenameDoesNotChangeFields(t *testing.T) {
	for reason, want := range map[declared.Reason]bool{declared.Renamed: false, declared.UnknownField: true} {
		if got := changesFields([]declared.Difference{{Path: "status", Reason: reason}}); got != want {
			t.Errorf("reason %d: got %t, want %t", reason, got, want)
		}
	}
}
