package integration

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/test/testcluster"
)

// mutedConn discards its output once muted is set, as if the host had lost its network.
type mutedConn struct {
	net.Conn
	muted *atomic.Bool
}

func (c mutedConn) Write(b []byte) (int, error) {
	if c.muted.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// An HTTP caller has no SDK that retries, so its node must hide the loss of the leader that runs the entity.
func TestFollowerHidesLossOfLeader(t *testing.T) {
	for _, fault := range []string{"crash", "silence"} {
		t.Run(fault, func(t *testing.T) {
			var muted atomic.Bool
			allowMuting := func(c *ledCluster) {
				c.Node("n1").WrapConn = func(conn net.Conn) net.Conn { return mutedConn{conn, &muted} }
			}
			runLedCluster(t, func(t *testing.T, c *ledCluster) {
				deciding, resume := c.serveSlowDeposits()
				var commands sync.WaitGroup
				commands.Go(func() { c.wantStatus(http.StatusOK, "POST", "a/commands/Deposit", `{"N":2}`) })
				// A failure of the second attempt says nothing about the first.
				commands.Go(func() { c.wantStatus(http.StatusGatewayTimeout, "POST", "b/commands/Deposit", `{"N":-1}`) })
				c.Await("both commands are in flight", func() bool { return deciding.Load() >= 2 })
				muted.Store(true) // also for a crash, which closes the connections one at a time
				if fault == "crash" {
					c.Crash("n1")
				} else {
					defer c.Crash("n1")
				}
				resume()
				c.wantStatus(http.StatusOK, "GET", "probe1/state", "")
				commands.Wait()
				c.wantStatus(http.StatusOK, "GET", "a/state", "")
			}, allowMuting)
		})
	}
}

// The first command is still at the former leader when the others arrive.
func TestCommandsStayInOrderWhenLeaderChanges(t *testing.T) {
	for _, through := range []string{"n1", "n2", "n3"} {
		t.Run(through, func(t *testing.T) {
			runLedCluster(t, func(t *testing.T, c *ledCluster) {
				deciding, resume := c.serveSlowDeposits()
				var calls []*entity.Call
				var answered sync.WaitGroup
				send := func(payload string) {
					call := &entity.Call{Request: entity.Request{Kind: "account", Key: "a", Command: "Deposit"}}
					call.Payload.Data = []byte(payload)
					call.Done = func(*entity.Call) { answered.Done() }
					calls = append(calls, call)
					answered.Add(1)
					c.Node(through).Gateway().Execute(serverCaller, []*entity.Call{call})
				}
				send(`{"N":2}`)
				c.Await("the command is in flight", func() bool { return deciding.Load() > 0 })
				c.transfer(1, "n3")
				for range 2 {
					c.awaitEntitiesOnLeader()
					send(`{"N":1}`)
				}
				resume()
				send(`{"N":1}`)
				answered.Wait()
				for i, call := range calls {
					if call.Err != nil || call.Outcome.Revision != uint64(i+1) {
						t.Errorf("command %d has revision %d (%v)", i+1, call.Outcome.Revision, call.Err)
					}
				}
			})
		})
	}
}

// serveSlowDeposits starts a process on n2, and waits until its entities run on the leader. Deposits other than 1 are
// counted and wait for resume. Negative ones then fail.
func (c *ledCluster) serveSlowDeposits() (deciding *atomic.Int32, resume func()) {
	deciding = new(atomic.Int32)
	held, resume := context.WithCancel(c.t.Context())
	kind := account()
	decide := kind.Decide
	kind.Idle = time.Hour
	kind.Decide = func(s balance, d deposit, about *client.About) (client.Decision[deposited], error) {
		if d.N != 1 {
			deciding.Add(1)
			<-held.Done()
		}
		if d.N < 0 {
			return client.Decision[deposited]{}, errors.New("negative deposit")
		}
		return decide(s, d, about)
	}
	service := client.Service{Name: "accounts", Kinds: []client.Kind{kind}}
	stop, err := c.Client("n2").StartServing(testcluster.Context(c.t), service)
	noError(c.t, err)
	c.t.Cleanup(stop)
	c.awaitEntitiesOnLeader()
	return deciding, resume
}

// wantStatus sends a request about an account to n2. After a success, the account must have exactly one event.
func (c *ledCluster) wantStatus(want int, method, path, body string) {
	status, reply := httpJSON(c.t, c.Node("n2"), method, "/v1/entities/account/"+path, "", body)
	if status != want || (status == http.StatusOK && reply["revision"] != 1.0) {
		c.t.Errorf("%s %s: status %d, %v", method, path, status, reply)
	}
}
