package client

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// StartOption configures [Start].
type StartOption func(*startOptions)

// startOptions is the result of applying StartOptions.
type startOptions struct {
	files, attachments []Declarations
	withoutServing     bool
}

// WithResources adds views, constraints and other resources to the build, as YAML documents separated by ---.
func WithResources(yaml string) StartOption {
	return WithResourceFiles(Declarations{Text: []byte(yaml)})
}

// WithResourceFiles is like [WithResources], for files whose names should appear in error messages.
func WithResourceFiles(files ...Declarations) StartOption {
	return func(o *startOptions) { o.files = append(o.files, files...) }
}

// WithAttachments adds the files that the build's schemas refer to with @; see [Attachments].
func WithAttachments(files ...Declarations) StartOption {
	return func(o *startOptions) { o.attachments = append(o.attachments, files...) }
}

// WithoutServing is for a process that only sends commands and queries, such as a web tier. It passes the same service
// and resources as the handlers, and gets the same tables. It decides no commands, and applies only the views.
func WithoutServing() StartOption { return func(o *startOptions) { o.withoutServing = true } }

// Start starts a build of an application. The server checks the service's types and the resources together, and applies
// them atomically. Start then attaches the handler, and returns a client once the views answer queries and the
// constraints are enforced. The handler runs until [Client.Close], which finishes the commands in progress.
//
// The client and the kinds are strict. Every query is typed, reads this build's definition of each view, and fails with
// CodeInvalid if it compares mismatched types or computes with a value that is not a number. Every command prefers a
// build that writes the client's state version.
//
// The default for o.Addrs is the comma-separated list in GESTA_ADDR, or else DefaultAddr. The default for s.Logger is
// o.Logger, or else [slog.Default].
//
// ctx limits only the start. Without a deadline, Start waits for a server for a minute or o.Timeout, whichever is
// longer, and for a large view or the first scan of a topic without limit. Under "gesta entities rehearse", it ignores
// the deadline, and never returns a client.
//
// Errors:
//   - CodeInvalid if the server refuses the build, which changes nothing. The message names the edit to make.
//   - CodeInvalid with the detail reason=stalled if a new view or constraint cannot be built.
//   - CodeUnsupported if a node runs a release before 0.6.
//   - CodeUnavailable if ctx is done first, or no server responds.
//   - Those of [Client.Serve].
func Start(ctx context.Context, o Options, s Service, opts ...StartOption) (*Client, error) {
	if len(o.Addrs) == 0 {
		o.Addrs = strings.Fields(strings.ReplaceAll(os.Getenv("GESTA_ADDR"), ",", " "))
	}
	o.Strict = true
	s.Logger = cmp.Or(s.Logger, o.Logger, slog.Default())
	c, err := New(o)
	if err != nil {
		return nil, err
	}
	return c.startBuild(ctx, s, c.Serve, opts)
}

// StartInside is like [Start], for a node in the same process; see [Inside] and [ServeLocal]. It takes ownership of
// conn. It is intended for package gesta.
func StartInside(
	ctx context.Context, conn Conn, attach Attach, o Options, s Service, opts ...StartOption,
) (*Client, error) {
	o.Strict = true
	c, err := Inside(conn, o)
	if err != nil {
		_ = conn.Close() // fails only if already closed
		return nil, err
	}
	serve := func(ctx context.Context, s Service) error { return ServeLocal(ctx, attach, s) }
	return c.startBuild(ctx, s, serve, opts)
}

// startBuild makes c the client of a build, and returns it once that is ready. On failure, it closes c.
func (c *Client) startBuild(ctx context.Context, s Service, serve serveFunc, opts []StartOption) (*Client, error) {
	s = s.withDefaults()
	s.Strict = true
	s.started = true
	declaration, err := s.buildDeclaration(opts)
	if err == nil {
		c.build = newStartedBuild(c, s, declaration)
		err = c.build.start(ctx, serve)
	}
	if err != nil {
		_ = c.Close() // always returns nil
		return nil, err
	}
	return c, nil
}

func (s *Service) buildDeclaration(opts []StartOption) (*gestav1.BuildDeclaration, error) {
	var o startOptions
	for _, apply := range opts {
		apply(&o)
	}
	for i, k := range s.Kinds {
		if k == nil {
			return nil, &Error{Code: CodeInvalid, Message: fmt.Sprintf("Kinds[%d] is nil; pass a pointer to an Entity", i)}
		}
	}
	h, err := s.declare()
	if err != nil {
		return nil, err
	}
	return &gestav1.BuildDeclaration{
		Service: s.Name, Build: s.Build, Kinds: h.GetKinds(), Descriptors: h.GetDescriptors(),
		Files: resourceFiles(o.files), Attachments: resourceFiles(o.attachments), Serves: !o.withoutServing,
	}, nil
}
