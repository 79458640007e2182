package health

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestCLIReceivesOnlyTheAdviceThatItKnows(t *testing.T) {
	knownToRelease05 := []Code{
		CommandFieldDropped, CompressionStalled, DiskFilling, EntitiesExpiring, EventFieldIgnored, RollbackLimited,
		SnapshotsFailing, SubscriptionRolledBack,
	}
	for _, code := range Codes() {
		for agent, want := range map[string]bool{
			"gesta-cli/v0.5.0 grpc-go/1":                         code.Definition().Advice && !slices.Contains(knownToRelease05, code),
			"gesta-cli/(devel) " + CLIAdviceToken + " grpc-go/1": false,
			"gesta-cli/v9.0.0 advice/20":                         false,
			"curl/8":                                             false,
		} {
			if got := code.IsMistakenBy(agent); got != want {
				t.Errorf("%s is withheld from %s: got %t, want %t", code, agent, got, want)
			}
		}
	}
}

func TestManualListsTheAdvice(t *testing.T) {
	page, err := os.ReadFile("../../docs/operations/monitoring.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "ignores advice:")
	list, _, _ := strings.Cut(rest, ".")
	for _, code := range Codes() {
		if got, want := strings.Contains(list, "`"+string(code)+"`"), code.Definition().Advice; got != want {
			t.Errorf("%s is listed as advice: got %t, want %t", code, got, want)
		}
	}
}
