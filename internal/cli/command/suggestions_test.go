package command

import (
	"slices"
	"testing"
)

func TestSuggestions(t *testing.T) {
	names := []string{"orders", "orders-archive", "payments", "a"}
	for name, want := range map[string][]string{
		"ordres":   {"orders"},
		"order":    {"orders", "orders-archive"},
		"payment":  {"payments"},
		"shipping": nil,
		"b":        {"a"},
		"":         {"a"},
	} {
		if got := suggestions(name, names); !slices.Equal(got, want) {
			t.Errorf("nearest(%q) = %v, want %v", name, got, want)
		}
	}
}
