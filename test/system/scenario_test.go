package system

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/test/system/model"
)

// scenario is a sequence of steps on a new cluster.
type scenario struct {
	shape shape
	steps []step
}

// shape is the size of a cluster: one or three nodes, and one or two shards.
type shape struct{ nodes, shards int }

const shapeFormat = "nodes=%d shards=%d"

// step is the name of an operation, followed by its arguments.
type step []string

// args holds the arguments of a step.
type args []string

// topic and key return the parts of the first argument, which names a stream.
func (a args) topic() string { return strings.Split(a[0], "/")[0] }
func (a args) key() string   { return strings.Split(a[0], "/")[1] }

func (a args) number(i int) int {
	n, _ := strconv.Atoi(a[i]) // it is one of the operation's values
	return n
}

// numbers returns the values of a numeric parameter.
func numbers(first, last int) (all []string) {
	for n := first; n <= last; n++ {
		all = append(all, strconv.Itoa(n))
	}
	return all
}

func (st step) String() string { return strings.Join(st, " ") }
func (st step) args() args     { return args(st[1:]) }

// operation returns the step's operation, or nil if its name is unknown.
func (st step) operation() *operation {
	for i := range operations {
		if operations[i].name == st[0] {
			return &operations[i]
		}
	}
	return nil
}

func (st step) validate() error {
	op := st.operation()
	if op == nil {
		return fmt.Errorf("step %q has an unknown operation; see operations_test.go", st)
	}
	if !slices.EqualFunc(op.params, st.args(), slices.Contains) {
		return fmt.Errorf("step %q needs one argument from each of %v", st, op.params)
	}
	return nil
}

// advance applies the step to a model if its precondition is true, and reports whether it was.
func (st step) advance(m *model.Model, shape shape) bool {
	op := st.operation()
	if op.needsPeers && shape.nodes == 1 {
		return false
	}
	if op.allowed != nil && !op.allowed(m, st.args()) {
		return false
	}
	m.Advance(func() {
		if op.expect != nil {
			op.expect(m, st.args())
		}
	})
	return true
}

// take applies a step to the model and the cluster, and checks the invariants.
func (s *system) take(st step) {
	taken := st.advance(s.model, s.shape)
	if !taken {
		return
	}
	s.t.Logf("step %d at %s: %s", s.model.Step, time.Now().UTC().Format("15:04:05.000"), st)
	st.operation().run(s, st.args())
	s.recordTime()
	s.checkInvariants()
}

func (sc scenario) String() string {
	var steps []string
	for _, st := range sc.steps {
		steps = append(steps, st.String())
	}
	return fmt.Sprintf(shapeFormat+": %s", sc.shape.nodes, sc.shape.shards, strings.Join(steps, "; "))
}

// withoutSkippedSteps returns the scenario without the steps whose preconditions are false.
func (sc scenario) withoutSkippedSteps() scenario {
	m := model.New()
	sc.steps = slices.DeleteFunc(slices.Clone(sc.steps), func(st step) bool { return !st.advance(m, sc.shape) })
	return sc
}

func parseScenario(text string) (sc scenario, err error) {
	header, steps, _ := strings.Cut(text, ":")
	_, err = fmt.Sscanf(header, shapeFormat, &sc.shape.nodes, &sc.shape.shards)
	if err != nil || !slices.Contains(shapes, sc.shape) {
		return sc, fmt.Errorf("scenario %q must start like \"nodes=1 shards=1:\", with 1 or 3 nodes and 1 or 2 shards", text)
	}
	sc.steps = splitSteps(steps)
	for _, st := range sc.steps {
		if err := st.validate(); err != nil {
			return sc, err
		}
	}
	return sc, nil
}

func splitSteps(text string) (all []step) {
	for part := range strings.SplitSeq(text, ";") {
		if words := strings.Fields(part); len(words) > 0 {
			all = append(all, words)
		}
	}
	return all
}
