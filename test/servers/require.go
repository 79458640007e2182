package servers

import (
	"errors"
	"fmt"
	"os"
	"testing"
)

// errMissing is returned for a server that is not installed.
var errMissing = errors.New("is not installed: run tools/servers")

// errUnavailable is returned for a server that tools/servers cannot install on this machine.
var errUnavailable = errors.New("cannot be installed without micromamba")

// errQuickTier is returned under -short, where no test may start an external server.
var errQuickTier = errors.New("the quick tier starts no external servers")

// checkTier returns errQuickTier under -short.
func checkTier() error {
	if testing.Testing() && testing.Short() {
		return errQuickTier
	}
	return nil
}

func missing(name string) error { return fmt.Errorf("%s %w", name, errMissing) }

// Require skips or fails the test if err, the result of starting a server, is not nil.
func Require(t testing.TB, err error) {
	t.Helper()
	switch {
	case err == nil:
	case errors.Is(err, errQuickTier):
		t.Skip(err.Error())
	case errors.Is(err, errMissing) && os.Getenv("CI") == "", errors.Is(err, errUnavailable):
		t.Skipf("NOTE: skipped because %v", err)
	default:
		t.Fatal(err)
	}
}
