package integration

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testcluster"
)

// TestPullOverHTTP pulls and acknowledges an event over the HTTP API.
func TestPullOverHTTP(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		applySubscription(t, n, "mails", `{"topic":"orders","from":"start"}`)
		put(t, dial(t, n), "orders", "a")
		post := func(call, body string) string {
			t.Helper()
			r, err := testcluster.HTTPClient(t).Post("http://"+n.HTTPAddr()+"/v1/subscriptions/mails/"+call, "application/json", strings.NewReader(body))
			if err != nil {
				t.Fatal(err)
			}
			defer r.Body.Close()
			text, err := io.ReadAll(r.Body)
			if err != nil || r.StatusCode != http.StatusOK {
				t.Fatalf("%s: %s %s %v", call, r.Status, text, err)
			}
			return string(text)
		}
		var got struct {
			Deliveries []struct {
				Attempt string
				Event   struct{ Type, Subject string }
			}
		}
		resp := post("pull", `{"max":10,"wait_seconds":10}`)
		if err := json.Unmarshal([]byte(resp), &got); err != nil || len(got.Deliveries) != 1 || got.Deliveries[0].Event.Type != "Happened" {
			t.Fatalf("%s %v", resp, err)
		}
		attempt := got.Deliveries[0].Attempt
		if late := post("extend", `{"attempts":["`+attempt+`"]}`); strings.Contains(late, attempt) {
			t.Error(late)
		}
		if late := post("settle", `{"verdicts":[{"attempt":"`+attempt+`"}]}`); strings.Contains(late, attempt) {
			t.Error(late)
		}
		if late := post("settle", `{"verdicts":[{"attempt":"`+attempt+`"}]}`); !strings.Contains(late, attempt) {
			t.Error("a duplicate verdict must be reported as late:", late)
		}
	})
}
