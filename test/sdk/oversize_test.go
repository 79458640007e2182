//go:build unix

package sdk

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testkit"
)

const oversizeFailure = "does not fit in a message"

// serveAccounts returns a new client that serves the kind "account".
func serveAccounts(t *testing.T, s sdk, addr string) drivenClient {
	c := connectDriver(t, s.startDriver(t), "handler", addr)
	if _, err := c.driver.Start(c.name, object{"op": "serve", "service": "bank"}); err != nil {
		t.Fatal(err)
	}
	return c
}

// testOversizedState grows a state beyond the 512 KiB that a server with the lowest limits reads in a message.
func testOversizedState(t *testing.T, s sdk) {
	var limits []string
	for _, name := range []string{"IN_FLIGHT", "COMMIT", "EVENT", "STATE"} {
		limits = append(limits, "GESTA_LIMITS_"+name+"_BYTES=64KiB")
	}
	addr, _ := startServer(t, limits...)
	c := serveAccounts(t, s, addr)
	execute := func(key, command string, data object) {
		c.expect("ok", object{"op": "execute", "key": key, "command": command, "data": data})
	}
	execute("large", "Open", object{"owner": "ann", "limit": 100})
	for i := range 15 {
		execute("large", "Hold", object{"id": strings.Repeat("x", 40_000+i), "amount": 1})
	}
	_, err := c.driver.Do(t.Context(), c.name, object{"op": "state", "key": "large"})
	if err == nil || !strings.Contains(err.Error(), oversizeFailure) {
		t.Errorf("got %v, want %q", err, oversizeFailure)
	}
	execute("small", "Open", object{"owner": "bob", "limit": 0})
	execute("large", "Deposit", object{"amount": 1})
}

// testOversizedFrame sends three tasks together. The second result is too large, and the others fit only separately.
func testOversizedFrame(t *testing.T, s sdk) {
	const limit = 100_000
	var tasks []*gestav1.Task
	for i, size := range []int{limit * 3 / 5, limit, limit * 3 / 5} {
		data := fmt.Appendf(nil, `{"owner":%q,"limit":0}`, strings.Repeat("x", size))
		open := &gestav1.Command{Name: "Open", Payload: &gestav1.Payload{ContentType: "application/json", Data: data}}
		tasks = append(tasks, &gestav1.Task{
			Id: uint64(i + 1), Kind: "account", Key: strconv.Itoa(i), Session: uint64(i + 1),
			Base: gestav1.TaskBase_TASK_BASE_COLD, Commands: []*gestav1.Command{open},
		})
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	node := &limitedNode{limit: limit, tasks: tasks, results: make(chan []*gestav1.Result)}
	server := grpc.NewServer(grpc.MaxRecvMsgSize(limit))
	gestav1.RegisterRuntimeServer(server, node)
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()
	serveAccounts(t, s, listener.Addr().String())

	var got []string
	select {
	case results := <-node.results:
		for _, r := range results {
			isOversized := strings.Contains(r.GetFailure().GetMessage(), oversizeFailure)
			got = append(got, fmt.Sprint(r.GetTaskId(), len(r.GetDecisions()), isOversized))
		}
	case <-time.After(testkit.Timeout):
	}
	slices.Sort(got)
	if want := []string{"1 1 false", "2 0 true", "3 1 false"}; !slices.Equal(got, want) {
		t.Errorf("got the results %q, want %q (task, decisions, oversized)", got, want)
	}
}

// limitedNode announces a frame limit, sends its tasks, and reports the results once their credit has been returned.
type limitedNode struct {
	gestav1.UnimplementedRuntimeServer
	limit   int
	tasks   []*gestav1.Task
	results chan []*gestav1.Result
}

func (n *limitedNode) Attach(stream gestav1.Runtime_AttachServer) error {
	if err := stream.SetHeader(metadata.Pairs("gesta-max-frame-bytes", strconv.Itoa(n.limit))); err != nil {
		return err
	}
	for _, frame := range []*gestav1.ServerFrame{{Welcome: &gestav1.Welcome{Protocol: 1}}, {Tasks: n.tasks}} {
		if err := stream.Send(frame); err != nil {
			return err
		}
	}
	var results []*gestav1.Result
	for credit := 0; credit != len(n.tasks); {
		frame, err := stream.Recv()
		if err != nil {
			return err
		}
		results = append(results, frame.GetResults()...)
		credit += int(frame.GetCredit())
	}
	select {
	case n.results <- results:
	case <-stream.Context().Done():
	}
	return nil
}
