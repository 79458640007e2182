//go:build unix

package sdk

import (
	"context"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/client/conformance"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// featureTests lists the tests that each SDK runs against a released server.
var featureTests = []struct {
	name    string
	test    func(releasedClient)
	missing []string // the releases that lack the feature
}{
	{"streams", testStreams, nil},
	{"entities", testEntities, nil},
	{"subscriptions", testSubscriptions, []string{"956b377"}},
	{"actions", testActions, []string{"956b377", "a99c56c"}},
	{"transactions", testTransactions, []string{"956b377", "a99c56c", "10b97c4e"}},
}

// TestReleasedServers runs the current SDKs against the server of each release that test/compat has recorded.
func TestReleasedServers(t *testing.T) {
	testkit.Long(t, "builds the SDKs and the binaries of all releases")
	recorded, err := filepath.Glob(root + "/test/compat/testdata/*/api")
	if err != nil || len(recorded) == 0 {
		t.Fatalf("cannot find the recorded releases: %v", err)
	}
	sdks := slices.Concat(installPython(t, t.TempDir()), installTypeScript(t, t.TempDir()), installJava(t, t.TempDir()))
	sdks = append(sdks, sdk{name: "go", driver: []string{testbin.Build(t, "test/apps/driver")}})
	for _, dir := range recorded {
		release := filepath.Base(filepath.Dir(dir))
		t.Run(release, func(t *testing.T) {
			program := testbin.Released(t, release)
			forEach(t, sdks, func(t *testing.T, s sdk) {
				addr, _ := startServerOf(t, program)
				c := serveAccounts(t, s, addr)
				for _, f := range featureTests {
					if !slices.Contains(f.missing, release) {
						t.Run(f.name, func(t *testing.T) { f.test(releasedClient{drivenClient{t, c.driver, c.name}, addr}) })
					}
				}
			})
		})
	}
}

func testStreams(c releasedClient) {
	events := []object{{"type": "Noted", "id": "e-1", "data": object{"n": 1}}}
	first := object{"op": "append", "topic": "notes", "key": "a", "events": events, "expect": "none"}
	position := c.call(first, object{"revision": 1, "repeated": false})["position"]
	c.call(first, object{"revision": 1, "repeated": true})
	stale := appendOf("a", 1)
	stale["expect"] = "none"
	c.expect("conflict", stale)
	noted := []object{{"type": "Noted", "data": object{}}}
	streams := []object{{"topic": "notes", "key": "a", "events": noted}, {"topic": "notes", "key": "b", "events": noted}}
	c.call(object{"op": "commit", "streams": streams}, object{"revisions": []int{2, 1}})
	c.call(object{"op": "head", "topic": "notes", "key": "a"}, object{"revision": 2})

	read := c.start(object{"op": "read", "topic": "notes", "key": "a"})
	c.check(c.next(read).Item, object{"revision": 1, "id": "e-1", "type": "Noted", "data": object{"n": 1}})
	c.check(c.next(read).Item, object{"revision": 2})
	c.check(c.next(read).Result, object{})

	c.call(object{"op": "set_cursor", "name": "export", "position": position, "expect": ""}, object{})
	c.call(object{"op": "cursor", "name": "export"}, object{"position": position})
}

func testEntities(c releasedClient) {
	c.open("ann")
	deposit := commandOf("ann", "Deposit", object{"amount": 5})
	deposit["command_id"], deposit["return_state"] = "d-1", true
	c.call(deposit, object{"revision": 2, "repeated": false, "reply": object{"balance": 5, "available": 105}})
	c.call(deposit, object{"revision": 2, "repeated": true})

	rejection := c.next(c.start(commandOf("ann", "Withdraw", object{"amount": 500}))).Error
	c.check(rejection, object{"code": "rejected"})
	c.check(decode[object](c.t, rejection["details"]), object{"rejection_code": "insufficient_funds"})

	// A failed fold discards the handler's state, so the server must send the entity's history.
	c.expect("internal", commandOf("ann", "Crash", object{"in": "fold"}))
	c.call(commandOf("ann", "Withdraw", object{"amount": 2}), object{"revision": 3, "reply": object{"balance": 3, "available": 103}})
	c.awaitBalance("ann", 3)
	c.call(object{"op": "delete_entity", "key": "ann"}, object{"revision": 4})
}

func testSubscriptions(c releasedClient) {
	c.expect("ok", object{"op": "append", "topic": "orders", "key": "o-1", "events": []object{{"type": "Later", "data": object{}}}})
	db, err := client.New(client.Options{Addrs: []string{c.addr}, Timeout: testkit.Timeout})
	if err != nil {
		c.t.Fatal(err)
	}
	defer db.Close()
	if _, _, err := db.Apply(c.t.Context(), []client.Declarations{{Name: "billing.yaml", Text: []byte(billingSubscription)}}); err != nil {
		c.t.Fatal(err)
	}
	deliveries := c.start(object{"op": "subscribe", "name": "billing"})
	for range 2 { // the driver asks for a retry of this event type
		c.check(c.next(deliveries).Item, object{"key": "o-1", "revision": 1, "type": "Later"})
	}
}

const billingSubscription = "kind: subscription\nname: billing\ntopic: orders\nfrom: start\n"

func testActions(c releasedClient) {
	c.open("bob", "eve")
	c.expect("ok", commandOf("bob", "Transfer", object{"to": "eve", "amount": 7}))
	c.awaitBalance("eve", 7)
	c.expect("ok", commandOf("eve", "Schedule", object{"name": "interest", "amount": 1, "after_ms": 1}))
	c.awaitBalance("eve", 8)
}

func testTransactions(c releasedClient) {
	c.open("joe", "sue")
	amount := object{"amount": 9}
	c.expect("ok", object{"op": "transact", "commands": []object{commandOf("joe", "Withdraw", amount), commandOf("sue", "Deposit", amount)}})
	c.awaitBalance("joe", -9)
	c.awaitBalance("sue", 9)
}

// releasedClient is a client that serves the kind "account" on the released server at addr.
type releasedClient struct {
	drivenClient
	addr string
}

func commandOf(key, command string, data object) object {
	return object{"op": "execute", "key": key, "command": command, "data": data}
}

func (c releasedClient) open(keys ...string) {
	c.t.Helper()
	for _, key := range keys {
		c.call(commandOf(key, "Open", object{"owner": key, "limit": 100}), object{"revision": 1})
	}
}

func (c releasedClient) awaitBalance(key string, want int) {
	c.t.Helper()
	testkit.Eventually(c.t, key+" has the expected balance", func() bool {
		state := c.call(object{"op": "state", "key": key}, object{})["state"]
		return decode[struct{ Balance int }](c.t, state).Balance == want
	})
}

// call makes a call whose result must have the members of want, and returns the result.
func (c releasedClient) call(fields, want object) object {
	c.t.Helper()
	m := c.next(c.start(fields))
	if m.Result == nil {
		c.t.Fatalf("%v: got %v, want a result", fields, m)
	}
	c.check(m.Result, want)
	return m.Result
}

func (c releasedClient) start(fields object) *conformance.Call {
	c.t.Helper()
	call, err := c.driver.Start(c.name, fields)
	if err != nil {
		c.t.Fatal(err)
	}
	return call
}

func (c releasedClient) next(call *conformance.Call) conformance.Message {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*testkit.Timeout)
	defer cancel()
	m, err := call.Next(ctx)
	if err != nil {
		c.t.Fatal(err)
	}
	return m
}

// check fails the test unless got has the members of want.
func (c releasedClient) check(got, want object) {
	c.t.Helper()
	matches := got != nil
	for name, value := range decode[object](c.t, want) {
		matches = matches && reflect.DeepEqual(got[name], value)
	}
	if !matches {
		c.t.Fatalf("got %v, want the members %v", got, want)
	}
}
