package readside

import (
	"regexp"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
)

// Definition is the configuration of one read side.
type Definition struct {
	ID string
	chiefofstate.Handler
	Timeout   time.Duration // 0 means no timeout
	AutoStart bool          // a new read side starts unpaused
	Enabled   bool
	Policy    string // failure policy; if empty, failed events are retried forever
}

// The failure policies determine how an event that the handler rejects is treated.
const (
	policyStop       = "STOP"
	policySkip       = "SKIP"
	policyReplaySkip = "REPLAY_SKIP"
	policyReplayStop = "REPLAY_STOP"
)

var idPattern = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9_-]*[A-Za-z0-9])?$`)

const maxIDLen = 128 // the limit for subscription names

// check validates d. The caller adds the definition's location to the error.
func (d *Definition) check() error {
	switch {
	case d.ID == "":
		return errs.New(errs.Invalid, "readSideId is required")
	case !idPattern.MatchString(d.ID) || len(d.ID) > maxIDLen:
		return errs.New(errs.Invalid, "invalid readSideId %.140q: use letters, digits, - and _, starting and ending with a letter or digit, up to %d characters", d.ID, maxIDLen)
	case d.Host == "":
		return errs.New(errs.Invalid, "read side %s requires a host", d.ID)
	case d.Port < 1 || d.Port > 65535:
		return errs.New(errs.Invalid, "read side %s requires a port from 1 to 65535", d.ID)
	}
	return nil
}

// parsePolicy parses a failure policy, ignoring case.
func parsePolicy(text string) (string, error) {
	switch p := strings.ToUpper(strings.TrimSpace(text)); p {
	case "", policyStop, policySkip, policyReplaySkip, policyReplayStop:
		return p, nil
	}
	return "", errs.New(errs.Invalid, "invalid failurePolicy %.60q: must be %s, %s, %s or %s", text, policyStop, policySkip, policyReplaySkip, policyReplayStop)
}

// parseProtocol parses a protocol name and reports whether it is HTTP.
func parseProtocol(text string) (http bool, err error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "", "grpc":
		return false, nil
	case "http":
		return true, nil
	}
	return false, errs.New(errs.Invalid, "invalid protocol %.60q: must be grpc or http", text)
}
