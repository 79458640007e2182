// Command testrun runs "go test" with the given arguments and summarizes the result: the output of failed tests, the
// slowest packages and tests, and the outcome of quarantined tests. For a package that crashes, times out or is
// interrupted, it prints the remaining output and the names of the tests that were running.
//
// An argument such as tier:quick is replaced with the packages of that tier, which tiers.go declares.
//
// It never reruns a test. A test that is listed in the quarantine file still runs and is reported, but its failure does
// not fail the run.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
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
	args, err = expandTiers(args)
	if err != nil {
		return err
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
	forwardSignals(cmd.Process)
	r := newReport(os.Stdout, quarantine)
	if err := r.read(events); err != nil {
		return errors.Join(err, cmd.Process.Kill(), cmd.Wait())
	}
	return r.finish(cmd.Wait())
}

// forwardSignals passes the first termination signal on to the go command, so that this process survives it and can
// report what was running. A second signal ends this process.
func forwardSignals(to *os.Process) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGQUIT, syscall.SIGTERM)
	go func() {
		received := <-signals
		signal.Stop(signals)
		_ = to.Signal(received) // it may have exited already
	}()
}
