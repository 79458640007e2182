package compat

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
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

// TestBehavior passes the same generated inputs to a released binary and to the current one. Their outcomes must be
// equal, unless an entry of corrections applies to the input and predicts the new outcome. TEST_SEED repeats a run.
func TestBehavior(t *testing.T) {
	t.Parallel()
	forEachReleaseThat(t, release.hasViews, func(t *testing.T, r release) {
		binary := r.binary(t)
		for _, s := range subjects {
			t.Run(s.name, func(t *testing.T) {
				t.Parallel()
				c := &comparison{
					t:        t,
					release:  r,
					random:   rand.New(rand.NewPCG(testkit.Seed(), 0)),
					released: memoized(s.start(t, binary)),
					current:  memoized(s.start(t, current(t))),
				}
				c.run(c.loadGrammar(s.name), s.inputs**behaviorScale)
			})
		}
	})
}

// input is a generated expression, statement, resource or response.
type input struct {
	text string
	// corrections lists the corrections since the release that concern a part of the text.
	corrections []*correction
	// workaround is what a user of the release had to write to get the corrected result.
	workaround string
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
	typed    bool   // the input is a query with that option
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

// memoized evaluates each input once, so that the names of streams and resources can be derived from it.
func memoized(evaluate evaluator) evaluator {
	known := map[string]outcome{}
	return func(text string) outcome {
		if _, ok := known[text]; !ok {
			known[text] = evaluate(text)
		}
		return known[text]
	}
}

// comparison compares one subject between a release and the current binary.
type comparison struct {
	t                 *testing.T
	release           release
	random            *rand.Rand
	released, current evaluator
}

func (c *comparison) run(g *grammar, count int) {
	var answered, refusals int
	corrected := map[string]int{}
	applicable := map[string]bool{}
	seen := map[string]bool{}
	for range count {
		in := g.expand("input")
		if seen[in.text] {
			continue
		}
		seen[in.text] = true
		was, is := c.released(in.text), c.current(in.text)
		if is.answered && (was.answered || c.released(in.workaround).answered) {
			answered++
		}
		if was.Refusal != "" && is.Refusal != "" {
			refusals++
		}
		for _, fix := range in.corrections {
			applicable[fix.name] = true
		}
		c.checkAdapters(in.text)
		if !is.preserves(was) {
			corrected[c.explain(in)]++
		}
	}
	c.t.Logf("TEST_SEED=%d: %d distinct inputs, %d answered and %d refused by both; differences: %v",
		testkit.Seed(), len(seen), answered, refusals, corrected)
	for name := range applicable {
		if corrected[name] == 0 {
			c.t.Errorf("the correction %s changed no outcome; want at least one, or the release's fault is back", name)
		}
	}
	// Two servers also agree if a mistake in the test makes them refuse everything.
	if answered < len(seen)/3 || refusals == 0 {
		c.t.Error("want both to answer a third of the inputs or their workarounds, and to refuse at least one")
	}
}

// checkAdapters fails the test if a result has gained the warning that the SQL adapters, new in 0.5, raise as an error.
// No correction excuses that.
func (c *comparison) checkAdapters(text string) {
	const code = "mismatched_comparison"
	was, is := c.released(text), c.current(text)
	worked := c.release.hasDeployments() && was.Refusal == "" && !slices.Contains(was.Warnings, code)
	if worked && slices.Contains(is.Warnings, code) {
		c.t.Errorf("the SQL adapters now fail for: %s\nwas %s\n is %s", text, was, is)
	}
}

// explain returns the name of the correction that predicts the current outcome of an input. It fails the test if there
// is none, or if the workaround no longer works.
func (c *comparison) explain(in input) string {
	was, is, want := c.released(in.text), c.current(in.text), c.released(in.workaround)
	for _, fix := range in.corrections {
		if !fix.predicts(was, is, want) {
			continue
		}
		c.checkAdapters(in.workaround)
		got := c.current(in.workaround)
		if !got.preserves(want) && !fix.predicts(want, got, want) {
			c.t.Errorf("a workaround has changed: %s\nwas %s\n is %s", in.workaround, want, got)
		}
		return fix.name
	}
	c.t.Errorf("no correction explains: %s\nwas %s\n is %s", in.text, was, is)
	if in.workaround != in.text {
		c.t.Logf("the workaround: %s\nwas %s", in.workaround, want)
	}
	return "unexplained"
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
