package compat

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

var behaviorScale = flag.Int("behavior-scale", 1, "multiply the number of inputs that TestBehavior generates")

// subject is a kind of input that TestBehavior generates.
type subject struct {
	name   string // also that of its grammar
	inputs int
	// start starts a server of the program, and stores the data that the inputs refer to.
	start func(t *testing.T, program string) evaluator
}

var subjects = []subject{
	{"expressions", 800, startExpressions},
	{"sql", 4000, startStatements},
	{"resources", 150, startResources},
	{"handlers", 800, startHandlerResponses},
	{"sinks", 13, startSinks},
}

// TestBehavior passes the same generated inputs to the previous release's binary and to the current one. Their outcomes
// must be equal, unless allowed.txt lists the input. TEST_SEED repeats a run.
func TestBehavior(t *testing.T) {
	t.Parallel()
	binary := previous.binary(t)
	for _, s := range subjects {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			s.compare(t, s.start(t, binary), s.start(t, current(t)))
		})
	}
}

// outcome is what a program can observe of an input, apart from the wording of messages.
type outcome struct {
	Refusal client.Code `json:"refusal,omitempty"`
	Columns []string    `json:"columns,omitempty"`
	Rows    [][]cell    `json:"rows,omitempty"`
	// Warnings has the warning codes, and Output the decoded JSON output. A later release may add to both.
	Warnings []string `json:"warnings,omitempty"`
	Output   any      `json:"output,omitempty"`
	Exit     int      `json:"exit,omitempty"`

	answered bool   // the input produced a value, and not only errors or NULLs
	message  string // explains the refusal in the test's output
}

func refused(err error) outcome { return outcome{Refusal: client.CodeOf(err), message: err.Error()} }

func (o outcome) String() string { return jsonText(o) + " " + o.message }

// preserves reports whether a program that expects was also works with o.
func (o outcome) preserves(was outcome) bool {
	isLost := func(code string) bool { return !slices.Contains(o.Warnings, code) }
	return o.Refusal == was.Refusal && o.Exit == was.Exit &&
		slices.Equal(o.Columns, was.Columns) &&
		slices.EqualFunc(o.Rows, was.Rows, slices.Equal) &&
		!slices.ContainsFunc(was.Warnings, isLost) &&
		(was.Output == nil || firstDifference("", was.Output, o.Output) == "")
}

// evaluator returns the outcome of an input on one server.
type evaluator func(text string) outcome

// compare evaluates each input only once, so that the names of streams and resources can be derived from it.
func (s subject) compare(t *testing.T, released, current evaluator) {
	g := loadGrammar(t, s.name)
	var answered, refusals int
	seen := map[string]bool{}
	for range s.inputs * *behaviorScale {
		input := g.expand("input")
		if seen[input] {
			continue
		}
		seen[input] = true
		was, is := released(input), current(input)
		if was.answered && is.answered {
			answered++
		}
		if was.Refusal != "" && is.Refusal != "" {
			refusals++
		}
		if !is.preserves(was) {
			report(t, fmt.Sprintf("%s: %s\nwas %s\n is %s", s.name, input, was, is))
		}
	}
	t.Logf("TEST_SEED=%d: %d distinct inputs, %d answered and %d refused by both", testkit.Seed(), len(seen), answered, refusals)
	// Two servers also agree if a mistake in the test makes them refuse everything.
	if answered < len(seen)/3 || refusals == 0 {
		t.Error("want both to answer a third of the inputs, and to refuse at least one")
	}
}

// instance is a server, with the command line of the same release.
type instance struct {
	*client.Client
	t             *testing.T
	program, addr string
	dataDir       string
}

func startInstance(t *testing.T, program string, flags ...string) *instance {
	dataDir := t.TempDir()
	p := serve(t, program, dataDir, flags...)
	// The client would log the warnings of hundreds of inputs.
	c, err := client.New(client.Options{Addrs: []string{p.grpc}, Timeout: testTimeout, Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	t.Cleanup(func() { _ = c.Close() }) // the error is irrelevant
	return &instance{c, t, program, p.grpc, dataDir}
}

func (n *instance) command(stdin string, args ...string) result {
	args = append(args, "--addr", n.addr, "--timeout", testTimeout.String(), "-o", "json")
	return execute(n.t, n.program, nil, stdin, args...)
}

func (n *instance) apply(yaml string) error {
	_, _, err := n.Apply(n.t.Context(), []client.Declarations{{Text: []byte(yaml)}})
	return err
}

// store appends an event with JSON data.
func (n *instance) store(topic, key, eventType, data string) {
	_, err := n.Append(n.t.Context(), client.Append{Topic: topic, Key: key, Events: []client.Event{{
		Type: eventType, ContentType: "application/json", Data: []byte(data), Time: eventTime,
		Tags: []string{"tag-" + key}, Metadata: map[string]string{"actor": key},
	}}})
	must(n.t, err)
}

// nameFor returns a name for the stream or resource of an input, which is the same on both servers.
func nameFor(text string) string { return fmt.Sprintf("n%.8x", sha256.Sum256([]byte(text))) }
