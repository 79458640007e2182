package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/api/wire"
)

// scriptRunner runs a script against a service and returns the service's log.
type scriptRunner func(t *testing.T, s Service, script string) string

// forEachTransport runs the same test with a handler attached over gRPC and with one attached in-process.
func forEachTransport(t *testing.T, test func(t *testing.T, play scriptRunner)) {
	t.Run("stream", func(t *testing.T) {
		test(t, func(t *testing.T, s Service, script string) string {
			return serveScript(t, s, script, func(ctx context.Context, c *Client, _ string, s Service) error { return c.Serve(ctx, s) })
		})
	})
	t.Run("local", func(t *testing.T) {
		test(t, func(t *testing.T, s Service, script string) string {
			return serveScript(t, s, script, func(ctx context.Context, _ *Client, addr string, s Service) error {
				return ServeLocal(ctx, wireLinks(addr), s)
			})
		})
	})
}

// wireLinks returns an in-process Attach that relays its Go values to the gRPC server at addr.
func wireLinks(addr string) Attach {
	return func(ctx context.Context, hello *gestav1.Hello) (handling.Link, *gestav1.Welcome, error) {
		conn, err := grpc.NewClient(passthrough+addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return nil, nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		stream, err := gestav1.NewRuntimeClient(conn).Attach(ctx)
		if err == nil {
			err = stream.Send(&gestav1.HandlerFrame{Hello: hello})
		}
		if err != nil {
			return nil, nil, err
		}
		first, err := stream.Recv()
		if err != nil {
			e, _ := errorOf(addr, err)
			return nil, nil, e
		}
		return &wireLink{stream: stream}, first.GetWelcome(), nil
	}
}

type wireLink struct {
	sending sync.Mutex // Detach may be called at any time
	ended   bool
	stream  grpc.BidiStreamingClient[gestav1.HandlerFrame, gestav1.ServerFrame]
}

func (l *wireLink) Receive(f *handling.Frame) error {
	m, err := l.stream.Recv()
	if err != nil {
		if errors.Is(err, io.EOF) {
			return io.EOF
		}
		e, _ := errorOf("wire", err)
		return e
	}
	raw, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	var parsed frame // a new frame, because the receiver retains its contents
	if err := parsed.parse(raw); err != nil {
		return err
	}
	*f = parsed.Frame
	return nil
}

func (l *wireLink) Results(rs []*handling.Result, credit int) {
	var raw []byte
	for _, r := range rs {
		raw = wire.AppendResult(raw, r)
	}
	last := wire.HandlerFrame{Credit: uint64(credit)}
	l.send(last.Append(raw))
}

func (l *wireLink) send(raw []byte) {
	var m gestav1.HandlerFrame
	if err := proto.Unmarshal(raw, &m); err != nil {
		panic(fmt.Sprintf("output is not a valid HandlerFrame: %v", err))
	}
	l.sendFrame(&m, false)
}

func (l *wireLink) Drain(reason string) {
	l.sendFrame(&gestav1.HandlerFrame{Drain: &gestav1.Drain{Reason: reason}}, false)
}

func (l *wireLink) Detach(reason string) {
	l.sendFrame(&gestav1.HandlerFrame{Goodbye: &gestav1.Goodbye{Reason: reason}}, true)
}

func (l *wireLink) sendFrame(m *gestav1.HandlerFrame, last bool) {
	l.sending.Lock()
	defer l.sending.Unlock()
	if l.ended {
		return
	}
	_ = l.stream.Send(m) // Receive reports a broken stream
	if l.ended = last; last {
		_ = l.stream.CloseSend()
	}
}
