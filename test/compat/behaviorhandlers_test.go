package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/client"
)

const echoConfig = `{"handlers": [{"url": %q, "service": "echo", "timeout": "1m", "kinds": [{
	"name": "echo", "sends": ["echo"], "timeout": "60s", "commands": [{"name": "Echo"}, {"name": "Failed"}],
	"events": [{"name": "Added", "versions": [0, 1, 2]}], "state": {"name": "echo", "version": 1}}]}]}`

// scriptedResponse is the input of the subject "handlers", and the data of the command that makes the handler return it.
type scriptedResponse struct {
	Status      int             `json:"status"`
	Body        json.RawMessage `json:"body"`
	ReturnState bool            `json:"return_state"`
}

// echoHandler returns the response in an entity's first command. It replies "again" to all later requests, such as retries.
func echoHandler() http.HandlerFunc {
	var seen sync.Map
	return func(w http.ResponseWriter, r *http.Request) {
		var task struct {
			Key      string
			Commands []struct{ Data scriptedResponse }
		}
		err := json.NewDecoder(r.Body).Decode(&task)
		if err != nil || len(task.Commands) != 1 {
			http.Error(w, "want one command", http.StatusBadRequest)
			return
		}
		response := task.Commands[0].Data
		_, repeated := seen.LoadOrStore(task.Key, true)
		if repeated {
			response = scriptedResponse{Status: http.StatusOK, Body: []byte(`{"decisions": [{"reply": {"data": "again"}}]}`)}
		}
		w.Header().Set("Retry-After", "0")
		w.WriteHeader(response.Status)
		_, _ = w.Write(response.Body) // a failure changes the command's outcome
	}
}

// startHandlerResponses has an HTTP handler return each input. The outcome has the command's result, events and timers.
func startHandlerResponses(t *testing.T, program string) evaluator {
	handler := httptest.NewServer(echoHandler())
	t.Cleanup(handler.Close)
	config := filepath.Join(t.TempDir(), "handlers.json")
	must(t, os.WriteFile(config, fmt.Appendf(nil, echoConfig, handler.URL), 0o600))
	n := startInstance(t, program, "--webhooks", config)
	return func(text string) (o outcome) {
		// A success between the inputs keeps the circuit breaker closed.
		_, err := n.echo("healthy", `{"status": 200, "body": {"decisions": [{"events": [{"type": "Added"}]}]}}`)
		must(t, err)
		key := nameFor(text)
		result, err := n.echo(key, text)
		result.Position = ""
		observed := []any{result}
		if err != nil {
			o = refused(err)
			observed = nil
		}
		if e, ok := errors.AsType[*client.Error](err); ok && e.Code == client.CodeRejected {
			observed = []any{e.Details, strings.Contains(e.Message, "own-message")}
		}
		o.answered = observed != nil
		for _, v := range append(observed, n.effects(key)...) {
			o.Rows = append(o.Rows, []cell{cell(strings.ReplaceAll(jsonText(v), key, "KEY"))})
		}
		return o
	}
}

func (n *instance) echo(key, text string) (client.Outcome, error) {
	var response scriptedResponse
	must(n.t, json.Unmarshal([]byte(text), &response))
	return n.Execute(n.t.Context(), client.Command{
		Kind: "echo", Key: key, Name: "Echo", ReturnState: response.ReturnState,
		Payload: client.Payload{ContentType: "application/json", Data: []byte(text)},
	})
}

// effects returns an entity's events and timers.
func (n *instance) effects(key string) (all []any) {
	for e, err := range n.Read(n.t.Context(), client.StreamScope("echo", key), client.ReadOptions{}).All() {
		if client.CodeOf(err) == client.CodeNotFound {
			break
		}
		must(n.t, err)
		hasOwnID := e.ID == "own-id" // other IDs are random, like that of the command
		all = append(all, []any{e.Type, e.SchemaVersion, e.ContentType, string(e.Data), e.Metadata["actor"], e.Tags, hasOwnID})
	}
	pending, err := n.Timers(n.t.Context(), client.TimerQuery{Kind: "echo", Key: key})
	must(n.t, err)
	for _, timer := range pending.Timers {
		all = append(all, []any{timer.Name, timer.Due, timer.Command})
	}
	return all
}
