package mutations

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	mutate = flag.Bool("mutate", false, "apply the mutations and run the simulations")
	only   = flag.String("only", "", "a regular expression: the rules whose mutations are applied")
	seeds  = flag.Int("seeds", 1000, "how many seeds the simulations run before a mutation counts as undetected")
)

const root = "../../.."

// A mutation survives the whole-system test after this much work, which takes about a quarter of an hour.
const (
	scenarioRounds = 20
	seedsPerRound  = 8
)

// TestListMatchesSource checks that each mutation's excerpt occurs exactly once.
func TestListMatchesSource(t *testing.T) {
	for _, m := range slices.Concat(List, Reads, Kafka, System, Rollouts) {
		b, err := os.ReadFile(filepath.Join(root, m.File))
		if err != nil {
			t.Fatal(err)
		}
		if n := strings.Count(string(b), m.Old); n != 1 {
			t.Errorf("%s: its excerpt occurs in %s %d times", m.Rule, m.File, n)
		}
		if (m.Test == "") != (m.Reason == "") {
			t.Errorf("%s: Test and Reason must be set together", m.Rule)
		}
	}
}

// TestMutations applies each mutation and fails for those that survive.
func TestMutations(t *testing.T) {
	if !*mutate {
		t.Skip("it is run by make mutate")
	}
	wanted := regexp.MustCompile(*only)
	for _, m := range slices.Concat(List, Reads, Kafka, System, Rollouts) {
		if !wanted.MatchString(m.Rule) {
			continue
		}
		began := time.Now()
		how, err := m.try(t)
		if err != nil {
			t.Errorf("BROKEN    %s: %v", m.Rule, err)
			continue
		}
		if how == "" {
			t.Errorf("survived  %s (%s)", m.Rule, time.Since(began).Round(time.Second))
			continue
		}
		t.Logf("caught    %s (%s)\n          %s", m.Rule, time.Since(began).Round(time.Second), how)
	}
}

// try returns a description of what caught the mutation, if anything. It uses a compiler overlay and does not modify
// the source.
func (m *Mutation) try(t *testing.T) (how string, err error) {
	dir := t.TempDir()
	file, err := filepath.Abs(filepath.Join(root, m.File))
	if err != nil {
		return "", err
	}
	was, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	changed, overlay := filepath.Join(dir, "changed.go"), filepath.Join(dir, "overlay.json")
	replace, err := json.Marshal(map[string]any{"Replace": map[string]string{file: changed}})
	if err != nil {
		return "", err
	}
	text := strings.Replace(string(was), m.Old, m.New, 1)
	if err := errors.Join(os.WriteFile(changed, []byte(text), 0o600), os.WriteFile(overlay, replace, 0o600)); err != nil {
		return "", err
	}
	if m.Test != "" {
		return m.runOwnTest(overlay)
	}
	if slices.Contains(System, *m) {
		return runScenarios(dir, overlay)
	}
	if slices.Contains(Rollouts, *m) {
		return runRollouts(dir, overlay)
	}
	return m.runSimulations(dir, overlay)
}

// runRollouts runs seeds of the test of rollouts until one fails.
func runRollouts(dir, overlay string) (string, error) {
	binary, err := buildTest(dir, overlay, "./test/system")
	if err != nil {
		return "", err
	}
	return findViolation(dir, binary, "-test.failfast", "-test.run=^TestRollouts$", "-rollout-nodes=1", "-rollouts=150")
}

// findViolation runs a command that tests package system, and describes the check that fails, if one does.
func findViolation(dir, program string, args ...string) (string, error) {
	out, err := runIn(dir, 30*time.Minute, program, args...)
	if violation := firstLine(out, "violation of"); violation != "" {
		return firstLine(out, "    --- FAIL") + " " + violation, nil
	}
	if err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return "", nil
}

// runScenarios alternates between the seeds and the life-cycle sequences of the whole-system test. It omits the fixed
// scenarios, so the test has to find the fault by itself.
func runScenarios(dir, overlay string) (string, error) {
	binary, err := buildTest(dir, overlay, "./test/system")
	if err != nil {
		return "", err
	}
	for round := range scenarioRounds {
		violation, err := findViolation(dir, "env", fmt.Sprint("TEST_SEED=", 1+round*seedsPerRound), binary,
			"-test.failfast", "-test.run=^Test(Seeds|LifeCycles)$", "-shrink=0",
			fmt.Sprint("-seeds=", seedsPerRound), fmt.Sprintf("-part=%d/200", 1+round))
		if violation != "" || err != nil {
			return violation, err
		}
	}
	return "", nil
}

// buildTest compiles a package's tests into dir.
func buildTest(dir, overlay, pkg string) (binary string, _ error) {
	binary = filepath.Join(dir, "mutated.test")
	out, err := runIn(root, 5*time.Minute, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay="+overlay, "-o", binary, pkg)
	if err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return binary, nil
}

// runOwnTest runs the mutation's dedicated test. A compilation failure does not count as catching it.
func (m *Mutation) runOwnTest(overlay string) (string, error) {
	args := strings.Fields(m.Test)
	out, err := runIn(root, 5*time.Minute, "go", append([]string{"test", "-count=1", "-vet=off", "-timeout=4m", "-overlay=" + overlay}, args...)...)
	switch {
	case err == nil:
		return "", nil
	case !bytes.Contains(out, []byte("--- FAIL")) && !bytes.Contains(out, []byte("panic:")):
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return "by go test " + m.Test + ": " + firstLine(out, "--- FAIL") + firstLine(out, "panic:"), nil
}

// runSimulations runs each scenario in batches of a hundred seeds. The limit is a number of seeds and not a time, so that
// the result is the same on a busy machine.
func (m *Mutation) runSimulations(dir, overlay string) (string, error) {
	binary, err := buildTest(dir, overlay, "./test/sim")
	if err != nil {
		return "", err
	}
	for first := 1; first <= *seeds; first += 100 {
		out, err := runIn(dir, 10*time.Minute, binary, "-test.failfast", "-test.run=^Test(Reads|Seeds|Members|Removals|Schemas|Conditions|Claims|Meta|OneNode|Copies|Histories)$", "-seeds=100", fmt.Sprint("-seed=", first))
		if errors.Is(err, context.DeadlineExceeded) {
			return "", fmt.Errorf("the seeds from %d did not finish: %w", first, err)
		}
		if err != nil {
			return firstLine(out, "--- FAIL") + " " + cmp.Or(firstLine(out, "seed "), firstLine(out, "panic:")), nil
		}
	}
	return "", nil
}

func runIn(dir string, within time.Duration, name string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	c := exec.CommandContext(ctx, name, args...)
	c.Dir = dir
	if dir != root {
		c.Env = append(os.Environ(), "TMPDIR="+dir) // traces of failing seeds are deleted with the binary
	}
	out, err := c.CombinedOutput()
	if ctx.Err() != nil {
		return out, ctx.Err()
	}
	return out, err
}

func firstLine(out []byte, with string) string {
	for line := range bytes.Lines(out) {
		if bytes.Contains(line, []byte(with)) {
			text := strings.TrimSpace(string(line))
			return text[:min(len(text), 240)]
		}
	}
	return ""
}
