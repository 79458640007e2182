package clustercmd

import (
	"testing"

	"github.com/gesta-db/gesta/client"
)

func TestCheckPassesDuringRollout(t *testing.T) {
	list := problemList{problems: []client.Problem{{Code: "rollback_limited"}, {Code: "event_field_ignored"}, {Code: "command_field_dropped"}}}
	if err := list.check(); err != nil {
		t.Error(err)
	}
	list.problems = append(list.problems, client.Problem{Code: "commands_missing"})
	if list.check() == nil {
		t.Error("another warning passed the check")
	}
}

func TestCheckIgnoresAdviceOnly(t *testing.T) {
	for code, passes := range map[string]bool{
		"disk_filling": true, "entities_expiring": true, "snapshots_failing": true,
		"disk_low": false, "commands_failing": false, "resource_unusable": false,
	} {
		list := problemList{problems: []client.Problem{{Code: code}}}
		if err := list.check(); (err == nil) != passes {
			t.Errorf("%s: %v", code, err)
		}
	}
}
