// Command driver is the conformance driver of the Go client. The documentation of package client/conformance specifies
// its protocol. Run it with:
//
//	gesta conform --client -- driver
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"

	"github.com/gesta-db/gesta/client"
)

func main() {
	if err := run(os.Stdin, os.Stdout, nil); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

type object = map[string]any

type dialer = func(ctx context.Context, addr string) (net.Conn, error)

// driver holds the clients that connect has created.
type driver struct {
	dial     dialer   // nil for TCP
	sessions sync.Map // by the client's name

	mu  sync.Mutex
	out *json.Encoder
}

// run executes the calls that it reads from in, until in ends.
func run(in io.Reader, out io.Writer, dial dialer) error {
	d := &driver{dial: dial, out: json.NewEncoder(out)}
	var calls sync.WaitGroup
	defer calls.Wait()
	defer d.sessions.Range(func(_, s any) bool { s.(*session).close(); return true })
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, 64<<20)
	for lines.Scan() {
		c := &call{}
		if err := json.Unmarshal(lines.Bytes(), c); err != nil {
			return err
		}
		c.item = func(item object) { d.print(c, "item", item) }
		calls.Go(func() {
			if result, err := d.execute(c); err != nil {
				d.print(c, "error", errorObject(err))
			} else {
				d.print(c, "result", result)
			}
		})
	}
	return lines.Err()
}

func (d *driver) execute(c *call) (object, error) {
	if c.Op == "connect" {
		s, err := connect(c, d.dial)
		if err == nil {
			d.sessions.Store(c.Client, s)
		}
		return object{"features": []string{"routing", "transport", "isolation", "failover", "cancel"}}, err
	}
	s, ok := d.sessions.Load(c.Client)
	if !ok || operations[c.Op] == nil {
		return nil, fmt.Errorf("unknown client %q or operation %q", c.Client, c.Op)
	}
	return operations[c.Op](s.(*session), c)
}

func (d *driver) print(c *call, member string, value object) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.out.Encode(object{"id": c.ID, member: value}); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
}

func errorObject(err error) object {
	var e *client.Error
	if !errors.As(err, &e) {
		return object{"code": "driver", "message": err.Error()}
	}
	return object{"code": e.Code, "message": e.Message, "details": e.Details, "ids": e.IDs}
}
