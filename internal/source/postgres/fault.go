package postgres

import (
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/redact"
	"github.com/gesta-db/gesta/internal/source"
)

// errPooler is for addresses that take no replication.
var errPooler = stop("this address belongs to a connection pooler that does not support replication; connect to the database directly")

// code is the SQLSTATE of an error, or nothing.
func code(err error) string {
	var said *pgconn.PgError
	if errors.As(err, &said) {
		return said.Code
	}
	return ""
}

// isGap reports whether an error says that something is missing.
func isGap(err error) bool {
	var lost *source.Gap
	return errors.As(err, &lost)
}

// stopping reports whether an error says that the server stops or starts.
func stopping(err error) bool { return strings.HasPrefix(code(err), "57P0") }

// failure says what an error means, without secrets: a gap, what needs a person, or what passes.
func failure(err error, words redact.Words) error {
	var lost *source.Gap
	var held *source.Stop
	if err == nil || errors.As(err, &lost) || errors.As(err, &held) {
		return err
	}
	var connecting *pgconn.ConnectError
	if errors.As(err, &connecting) {
		err = connecting.Unwrap()
	}
	text := words.Cut(strings.ReplaceAll(err.Error(), "\n", "; "))
	var said *pgconn.PgError
	if !errors.As(err, &said) {
		return errors.New(text)
	}
	if text = words.Cut(said.Message); said.Hint != "" {
		text += ". " + words.Cut(said.Hint)
	}
	switch class := said.Code[:min(2, len(said.Code))]; {
	case removed(said), said.Code == "55000", said.Code == "42704":
		return gap("the database cannot resume from the source position: %s (%s)", text, said.Code)
	case said.Code == "08P01": // an option of the connection is refused that every server takes
		return errPooler
	case class == "28", class == "3D", said.Code == "42501", said.Code == "53400":
		return stop("the database rejected the request: %s (%s)", text, said.Code)
	}
	return errors.New(text + " (" + said.Code + ")")
}

// failure says what an error means for this source. An outbox has no rows that could be read anew.
func (o *Origin) failure(err error) error {
	var lost *source.Gap
	if err = failure(err, o.words); o.outbox && errors.As(err, &lost) {
		return &source.Gap{Words: lost.Words + ". An outbox cannot be resynced because its earlier rows have been deleted; an operator must resume the source"}
	}
	return err
}

// adding says more in an error, which stays what it is.
func adding(more string, err error) error {
	var lost *source.Gap
	var held *source.Stop
	switch {
	case more == "":
		return err
	case errors.As(err, &lost):
		return &source.Gap{Words: lost.Words + more, Rereadable: lost.Rereadable}
	case errors.As(err, &held):
		return &source.Stop{Words: held.Words + more}
	}
	return errors.New(err.Error() + more)
}

// mostFailures is how often a feed may fail in the same way at the same place before a person is asked.
const mostFailures = 3

// sameFailure knows how the last feeds ended. It is used by one of them at a time.
type sameFailure struct {
	at    LSN
	text  string
	times int
}

// check gives a feed's error, and says so when the server fails again and again behind the same place: with a value that it cannot write, or
// that is larger than it can send.
func (s *sameFailure) check(at LSN, err error, code string) error {
	var lost *source.Gap
	var held *source.Stop
	if err == nil || code == "" || strings.HasPrefix(code, "57") || errors.As(err, &lost) || errors.As(err, &held) {
		return err
	}
	if s.at != at || s.text != err.Error() {
		*s = sameFailure{at: at, text: err.Error()}
	}
	if s.times++; s.times < mostFailures {
		return err
	}
	return stop("the database repeatedly fails to send the changes after %s: %s. Fix the problem upstream, or resync the source to skip them", at, s.text)
}

// removed reports whether the server lacks a part of its log; it has no code of its own for that.
func removed(e *pgconn.PgError) bool {
	return (e.Code == "58P01" || e.Code == "XX000") && strings.Contains(e.Message, "has already been removed")
}
