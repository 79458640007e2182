//go:build unix

package starter

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// An application is a running project.
type application struct {
	*process
	url  string
	node string // the address of its node under gesta dev
}

// startApplication runs a command with the application's port in the variable portVariable, and waits until the
// application responds.
func (p *project) startApplication(script, portVariable string, env ...string) *application {
	p.t.Helper()
	port := strconv.Itoa(testkit.FreePorts(p.t, 1))
	app := &application{process: p.start(script, append(env, portVariable+"="+port)...), url: "http://127.0.0.1:" + port}
	app.await("a response from the application", func() bool {
		status, _ := app.request("GET", "/tickets", "")
		return status == http.StatusOK
	})
	return app
}

// startDev runs the project under the "gesta dev" command that init has printed.
func (p *project) startDev(portVariable string) *application {
	p.t.Helper()
	node := testkit.FreeAddr(p.t)
	app := p.startApplication(p.devCommand, portVariable, "GESTA_DEV_GRPC="+node, "GESTA_DEV_HTTP="+testkit.FreeAddr(p.t))
	app.node = node
	return app
}

var httpClient = http.Client{Timeout: testkit.Timeout, Transport: &http.Transport{DisableKeepAlives: true}}

// request returns a response's status and body. Without a response, it returns 0 and the error's text.
func (a *application) request(method, path, body string, header ...string) (int, string) {
	a.t.Helper()
	request, err := http.NewRequestWithContext(a.t.Context(), method, a.url+path, strings.NewReader(body))
	if err != nil {
		a.t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	for _, line := range header {
		name, value, _ := strings.Cut(line, ": ")
		request.Header.Set(name, value)
	}
	response, err := httpClient.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(text)
}

const sale = `{"customer":"ann","seat":"A1","cents":1990}`

// checkRoutes sells the ticket t-1, and checks the behavior that all templates share.
func (a *application) checkRoutes() {
	a.t.Helper()
	for range 2 {
		if status, body := a.request("POST", "/tickets/t-1", sale, "Idempotency-Key: sale-1"); status != http.StatusCreated {
			a.t.Fatalf("a sale, or its repetition, returned %d %s; want 201", status, body)
		}
	}
	if status, body := a.request("POST", "/tickets/t-2", sale); status != http.StatusConflict || !strings.Contains(body, "not_unique") {
		a.t.Errorf("a second sale of the seat returned %d %s; want 409 not_unique", status, body)
	}
	for _, invalid := range []string{`{"customer":"ann","seat":"A3","cents":"free"}`, `{"customer":`} {
		status, body := a.request("POST", "/tickets/t-3", invalid)
		isRefused := status == http.StatusBadRequest || status == http.StatusUnprocessableEntity
		hasReason := strings.Contains(body, `"message":`) || strings.Contains(body, `"msg":`)
		if !isRefused || !hasReason {
			a.t.Errorf("the sale %s returned %d %s; want 400 or 422, with the reason in JSON", invalid, status, body)
		}
	}

	_, body := a.request("GET", "/tickets", "")
	var got []map[string]any
	want := []map[string]any{{"key": "t-1", "seat": "A1", "cents": 1990.0, "status": "valid"}}
	if err := json.Unmarshal([]byte(body), &got); err != nil || !reflect.DeepEqual(got, want) {
		a.t.Errorf("the tickets are %s; want %v", body, want)
	}
	a.await("a receipt in the output", func() bool { return receipt.MatchString(a.output()) })
	a.checkErasure()
}

// checkErasure checks that the consumer accepts a tombstone, which it receives although it selects only sales.
func (a *application) checkErasure() {
	a.t.Helper()
	db, err := client.New(client.Options{Addrs: []string{a.node}, Timeout: testkit.Timeout})
	if err != nil {
		a.t.Fatal(err)
	}
	defer db.Close()
	awaitDeliveries := func(want uint64) {
		a.await(fmt.Sprint(want, " deliveries"), func() bool {
			lanes, err := db.SubscriptionLanes(a.t.Context(), "receipts")
			if err == nil && len(lanes) == 1 && lanes[0].Failures > 0 {
				a.t.Fatalf("the consumer has failed: %s", lanes[0].LastError)
			}
			return err == nil && len(lanes) == 1 && lanes[0].Delivered >= want
		})
	}
	a.request("POST", "/tickets/t-9", strings.Replace(sale, "A1", "A9", 1))
	awaitDeliveries(2)
	if _, err := db.Erase(a.t.Context(), "ticket", []string{"t-9"}, client.EraseOptions{}); err != nil {
		a.t.Fatal(err)
	}
	awaitDeliveries(3)
}

// receipt matches what the consumer logs: the idempotency key, and then the seat.
var receipt = regexp.MustCompile(`receipt (key=)?[0-9a-f]{64}:? seat[ =]A1`)
