package sqlcmd

import (
	"testing"

	"github.com/gesta-db/gesta/client"
)

func TestPendingText(t *testing.T) {
	for want, v := range map[string]client.ViewStatus{
		"building (50%)":             {State: "building", BuildProgress: 0.5, Reason: "building, 50%"},
		"building (0%)":              {State: "building", Reason: "starting"},
		"building: updating indexes": {State: "building", BuildProgress: 1, Reason: "updating indexes"},
		"stalled: disk full":         {State: "stalled", BuildProgress: 0.5, Reason: "disk full"},
	} {
		v.Node = "a"
		if got := pendingText(v); got != "on node a, it is "+want {
			t.Errorf("got %q, want the state %q", got, want)
		}
	}
}
