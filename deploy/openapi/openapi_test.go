package openapi

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pb33f/libopenapi"
	validator "github.com/pb33f/libopenapi-validator"
)

// serve builds Gesta, starts a node on an empty data directory, and returns the address of its HTTP API.
func serve(t *testing.T) string {
	t.Helper()
	binary := filepath.Join(t.TempDir(), "gesta")
	build := exec.Command("go", "build", "-trimpath", "-o", binary, "./cmd/gesta")
	build.Dir = "../.."
	if text, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	node := exec.Command(binary, "serve", "--data", t.TempDir(), "--grpc", "127.0.0.1:0", "--http", "127.0.0.1:0", "--log-format", "json")
	log, err := node.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = node.Process.Kill()
		_ = node.Wait()
	})
	lines := bufio.NewScanner(log)
	for lines.Scan() {
		var line struct{ Msg, HTTP string }
		if json.Unmarshal(lines.Bytes(), &line) == nil && line.Msg == "ready" {
			go func() { _, _ = io.Copy(io.Discard, log) }()
			return "http://" + line.HTTP
		}
	}
	t.Fatal("the node exited before it was ready")
	return ""
}

// TestOpenAPI checks that a node's OpenAPI document is valid and that its responses conform to it.
func TestOpenAPI(t *testing.T) {
	baseURL := serve(t)
	client := &http.Client{Timeout: time.Minute}
	response, err := client.Get(baseURL + "/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(response.Body)
	_ = response.Body.Close()
	if err != nil {
		t.Fatal(err)
	}
	document, err := libopenapi.NewDocument(text)
	if err != nil {
		t.Fatal(err)
	}
	v, errs := validator.NewValidator(document)
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	_, violations := v.ValidateDocument()
	for _, w := range violations {
		t.Errorf("invalid document: %s: %s %v", w.Message, w.Reason, w.SchemaValidationErrors)
	}
	uniqueOperations(t, text)
	for _, call := range []struct{ method, path, body string }{
		{"POST", "/v1/streams/orders/7/events", `{"events":[{"type":"Placed","data":{"total":5}}]}`},
		{"GET", "/v1/streams/orders/7/events", ""},
		{"GET", "/v1/topics", ""},
		{"GET", "/v1/topics/orders", ""},
		{"GET", "/v1/cluster", ""},
		{"GET", "/v1/shards", ""},
		{"GET", "/v1/status", ""},
		{"GET", "/v1/resources", ""},
		{"GET", "/v1/cursors/none", ""},
		{"GET", "/ready", ""},
		{"GET", "/version", ""},
	} {
		request, err := http.NewRequestWithContext(t.Context(), call.method, baseURL+call.path, strings.NewReader(call.body))
		if err != nil {
			t.Fatal(err)
		}
		if call.body != "" {
			request.Header.Set("Content-Type", "application/json")
		}
		response, err := client.Do(request.Clone(t.Context()))
		if err != nil {
			t.Fatal(err)
		}
		request.Body = io.NopCloser(strings.NewReader(call.body))
		_, violations := v.ValidateHttpRequestResponse(request, response)
		_ = response.Body.Close()
		for _, w := range violations {
			t.Errorf("%s %s returned %d: %s: %s %v", call.method, call.path, response.StatusCode, w.Message, w.Reason, w.SchemaValidationErrors)
		}
	}
}

// uniqueOperations checks that operation IDs are unique, as code generators require.
func uniqueOperations(t *testing.T, text []byte) {
	t.Helper()
	var document struct {
		Paths map[string]map[string]json.RawMessage
	}
	if err := json.Unmarshal(text, &document); err != nil {
		t.Fatal(err)
	}
	operations := map[string]string{}
	for path, item := range document.Paths {
		for method, raw := range item {
			var operation struct{ OperationID string }
			if json.Unmarshal(raw, &operation) != nil || operation.OperationID == "" { // path-level parameters
				continue
			}
			if other := operations[operation.OperationID]; other != "" {
				t.Errorf("%s %s and %s have the same operation ID %s", method, path, other, operation.OperationID)
			}
			operations[operation.OperationID] = method + " " + path
		}
	}
	if len(operations) < 40 {
		t.Errorf("only %d operations have an ID", len(operations))
	}
}
