// Command testrun runs "go test" with the given arguments and summarizes the result: the output of failed tests, the
// slowest packages and tests, and the outcome of quarantined tests.
//
// It never reruns a test. A test that is listed in the quarantine file still runs and is reported, but its failure does
// not fail the run.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
)

// quarantineFile is relative to the module's root, where make runs this command.
const quarantineFile = "test/quarantine.txt"

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "testrun:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	text, err := os.ReadFile(quarantineFile)
	if err != nil {
		return err
	}
	quarantine, err := parseQuarantine(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", quarantineFile, err)
	}
	cmd := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	r := newReport(os.Stdout, quarantine)
	if err := r.read(events); err != nil {
		return errors.Join(err, cmd.Process.Kill(), cmd.Wait())
	}
	return r.finish(cmd.Wait())
}
