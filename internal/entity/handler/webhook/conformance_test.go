package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client/conformance"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// The types below implement the kind "account" of the conformance scripts as an HTTP handler. They follow
// docs/reference/webhook.yaml, and share no code with this package or the client.

type object = map[string]any

// bankData has the members of all commands and events.
type bankData struct {
	Owner, ID, To, Name, Key, Code string
	Limit, Amount                  int64
	Names                          []string
	AfterMillis                    int64 `json:"after_ms"`
}

type bankEvent struct {
	Type    string `json:"type"`
	Version uint32 `json:"schema_version"`
	Data    object `json:"data"`
}

type bankAccount struct {
	Owner   string           `json:"owner"`
	Limit   int64            `json:"limit"`
	Balance int64            `json:"balance"`
	Holds   map[string]int64 `json:"holds"`
}

func (a *bankAccount) available() int64 {
	n := a.Balance + a.Limit
	for _, held := range a.Holds {
		n -= held
	}
	return n
}

func (a bankAccount) state() object {
	a.Holds = maps.Clone(a.Holds)
	return object{"type": "account", "version": 1, "data": a}
}

// fold applies an event, and reports whether its type and version are known.
func (a *bankAccount) fold(e bankEvent) bool {
	var d bankData
	text, _ := json.Marshal(e.Data) // cannot fail for decoded JSON
	if json.Unmarshal(text, &d) != nil || e.Version > 2 {
		return false
	}
	switch e.Type {
	case "Opened":
		a.Owner, a.Limit = d.Owner, d.Limit
	case "Deposited":
		a.Balance += d.Amount
	case "Withdrawn":
		a.Balance -= d.Amount
	case "Held":
		a.Holds[d.ID] = d.Amount
	case "Captured":
		a.Balance -= a.Holds[d.ID]
		delete(a.Holds, d.ID)
	case "Released":
		delete(a.Holds, d.ID)
	case "Closed", "TransferReturned", "Scheduled", "Unscheduled":
	default:
		return false
	}
	return true
}

// check returns the rejection code for a command, or "".
func (a *bankAccount) check(name string, d *bankData) string {
	debit := name == "Withdraw" || name == "Hold" || name == "Transfer"
	switch {
	case name == "Open" && a.Owner != "":
		return "already_open"
	case name != "Open" && a.Owner == "":
		return "not_open"
	case (debit || name == "Deposit") && d.Amount <= 0:
		return "invalid_amount"
	case debit && d.Amount > a.available():
		return "insufficient_funds"
	case name == "Close" && (a.Balance != 0 || len(a.Holds) > 0):
		return "not_empty"
	}
	return ""
}

// decide decides a command and folds its events.
func (a *bankAccount) decide(key, name string, data []byte, received time.Time) object {
	var d bankData
	if err := json.Unmarshal(data, &d); err != nil {
		return object{"reject": object{"code": "invalid", "message": err.Error()}}
	}
	if code := a.check(name, &d); code != "" {
		return object{"reject": object{"code": code, "message": code, "details": object{"available": fmt.Sprint(a.available())}}}
	}
	var events []bankEvent
	var actions []object
	emit := func(typ string, data object) { events = append(events, bankEvent{Type: typ, Data: data}) }
	amount := object{"amount": d.Amount}
	switch name {
	case "Open":
		events = []bankEvent{{"Opened", 2, object{"owner": d.Owner, "limit": d.Limit}}}
	case "Deposit":
		emit("Deposited", amount)
	case "Withdraw":
		emit("Withdrawn", amount)
	case "Hold":
		emit("Held", object{"id": d.ID, "amount": d.Amount})
	case "Capture":
		emit("Captured", object{"id": d.ID})
	case "Release":
		emit("Released", object{"id": d.ID})
	case "Close":
		emit("Closed", object{})
	case "Transfer":
		emit("Withdrawn", amount)
		actions = []object{{"send": object{
			"kind": "account", "key": d.To, "command": "Deposit", "data": amount, "on_failure": "TransferFailed", "metadata": object{"from": key},
		}}}
	case "TransferFailed":
		emit("TransferReturned", object{"to": d.Key, "code": d.Code})
	case "Schedule":
		emit("Scheduled", object{"name": d.Name})
		send := object{"command": "Deposit", "data": amount, "at": received.Add(time.Duration(d.AfterMillis) * time.Millisecond)}
		if d.To != "" {
			send["kind"], send["key"] = "account", d.To
		}
		actions = []object{{"name": d.Name, "send": send}}
	case "Unschedule":
		for _, timer := range d.Names {
			emit("Unscheduled", object{"name": timer})
			actions = append(actions, object{"name": timer, "cancel": true})
		}
	default:
		return object{"failure": "unknown command"}
	}
	for _, e := range events {
		a.fold(e)
	}
	reply := object{"data": object{"balance": a.Balance, "available": a.available()}}
	return object{"events": events, "actions": actions, "reply": reply, "state": a.state(), "delete": name == "Close"}
}

func serveBank(w http.ResponseWriter, r *http.Request) {
	var q struct {
		Key       string
		State     struct{ Data bankAccount }
		Events    []bankEvent
		WantState bool `json:"want_state"`
		Commands  []struct {
			Name     string
			Data     json.RawMessage
			Received time.Time
		}
	}
	a := &q.State.Data
	a.Holds = map[string]int64{}
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	for _, e := range q.Events {
		if !a.fold(e) {
			http.Error(w, "unknown event", http.StatusInternalServerError)
			return
		}
	}
	response := object{}
	if q.WantState {
		response["state"] = a.state()
	}
	var decisions []object
	for _, c := range q.Commands {
		decisions = append(decisions, a.decide(q.Key, c.Name, c.Data, c.Received))
	}
	response["decisions"] = decisions
	_ = json.NewEncoder(w).Encode(response) // the caller reports a truncated response
}

// statelessAt returns the handler at url, whose kind "account" has the given sends.
func statelessAt(t *testing.T, url, sends string) *conformance.Stateless {
	lim := limits.Default()
	configs, err := Parse(fmt.Appendf(nil, `{"handlers": [{"url": %q, "timeout": "1m", "service": "bank", "kinds": [{
		"name": "account", "sends": %s, "state": {"name": "account", "version": 1},
		"commands": [{"name": "Transfer"}, {"name": "TransferFailed"}, {"name": "Schedule"}, {"name": "Unschedule"}]}]}]}`, url, sends), &lim)
	if err != nil {
		t.Fatal(err)
	}
	return &conformance.Stateless{Hello: configs[0].Hello, Execute: func(ctx context.Context, task *gestav1.Task) (*gestav1.Result, error) {
		return Execute(ctx, configs[0], task, slog.New(slog.DiscardHandler))
	}}
}

func TestConformance(t *testing.T) {
	scripts, err := conformance.Scripts()
	if err != nil {
		t.Fatal(err)
	}
	bank := httptest.NewServer(http.HandlerFunc(serveBank))
	defer bank.Close()
	withoutActions := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		recorder := httptest.NewRecorder()
		serveBank(recorder, r)
		fmt.Fprint(w, strings.ReplaceAll(recorder.Body.String(), `"actions"`, `"ignored"`))
	}))
	defer withoutActions.Close()
	for _, s := range scripts {
		skipped, err := statelessAt(t, bank.URL, `["account"]`).Play(t.Context(), s)
		if err != nil {
			t.Error(err)
		}
		if s.Name != "16-actions" && s.Name != "17-timers" {
			continue
		}
		if skipped != "" {
			t.Errorf("%s was skipped: %s", s.Name, skipped)
		}
		if _, err := statelessAt(t, withoutActions.URL, `["account"]`).Play(t.Context(), s); err == nil || !strings.Contains(err.Error(), "actions has 0 elements") {
			t.Errorf("%s with a handler that returns no actions: %v", s.Name, err)
		}
		if _, err := statelessAt(t, bank.URL, `[]`).Play(t.Context(), s); err == nil || !strings.Contains(err.Error(), "sends") {
			t.Errorf("%s with a handler that declares no sends: %v", s.Name, err)
		}
	}
}
