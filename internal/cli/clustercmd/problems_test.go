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
