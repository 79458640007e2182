package client

import (
	"fmt"
	"os"
)

// rehearsing reports whether "gesta entities rehearse" has started this process.
func rehearsing() bool { return os.Getenv("GESTA_REHEARSAL") != "" }

// checkRehearsalAddr keeps a candidate build from reaching a real cluster, where it would serve traffic.
func checkRehearsalAddr(addr string) error {
	allowed := os.Getenv("GESTA_ADDR")
	if !rehearsing() || addr == allowed {
		return nil
	}
	const text = "refusing to connect to %s during a rehearsal (GESTA_REHEARSAL is set); use the address in GESTA_ADDR (%q)"
	return &Error{Code: CodeInvalid, Message: fmt.Sprintf(text, addr, allowed)}
}
