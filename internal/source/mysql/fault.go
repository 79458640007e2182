package mysql

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"
	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/redact"
	"github.com/gesta-db/gesta/internal/source"
)

func gap(format string, args ...any) error {
	return &source.Gap{Words: fmt.Sprintf(format, args...), Rereadable: true}
}

func stop(format string, args ...any) error {
	return &source.Stop{Words: fmt.Sprintf(format, args...)}
}

// malformed stops the source at a binlog event that cannot be decoded, since a retry would fail in the same way.
func malformed(err error) error {
	return stop("cannot decode a binlog event: %v. Resync the source to continue after this event", err)
}

// number is the server's own of an error, or 0.
func number(err error) int {
	var asked *driver.MySQLError
	var dumped *mysql.MyError
	switch {
	case errors.As(err, &asked):
		return int(asked.Number)
	case errors.As(err, &dumped):
		return int(dumped.Code)
	}
	return 0
}

// Numbers of errors that both products have.
const (
	errReading   = 1236 // the binlog cannot be given; why is in the text alone
	errNoColumn  = 1054
	errNoTable   = 1146
	errOtherNow  = 1412 // a table was made, or changed, since the snapshot that is read
	errTooLong   = 3024 // a query took longer than it may
	errTooLongMa = 1969 // the same in MariaDB
)

// changedMeanwhile reports whether a query failed since its table was changed after it had been looked up.
func changedMeanwhile(err error) bool {
	n := number(err)
	return n == errNoColumn || n == errNoTable || n == errOtherNow
}

// refusals need a person: a password, a right, a database that is not there.
var refusals = []int{1044, 1045, 1049, 1095, 1142, 1143, 1227, 1370, 1698, 3118, 4151}

// failure says what an error means, without secrets: a gap, what needs a person, or what passes.
func failure(err error, words redact.Words) error {
	var lost *source.Gap
	var held *source.Stop
	if err == nil || errors.As(err, &lost) || errors.As(err, &held) {
		return err
	}
	text := words.Cut(strings.ReplaceAll(err.Error(), "\n", "; "))
	switch n := number(err); {
	case n == errReading && strings.Contains(text, "same server"):
		return errors.New("another client is reading the binlog with this source's server ID, possibly from a copy of this cluster: " + text)
	case n == errReading && (strings.Contains(text, "purge") || strings.Contains(text, "missing") || strings.Contains(text, "GTID")):
		return gap("the server cannot resume from the source position: %s", text)
	case slices.Contains(refusals, n):
		return stop("the database rejected the request: %s", text)
	}
	return errors.New(text)
}

// failure says what an error means for this source. An outbox has no rows that could be read anew.
func (o *Origin) failure(err error) error {
	var lost *source.Gap
	if err = failure(err, o.words); o.outbox && errors.As(err, &lost) {
		return &source.Gap{Words: lost.Words + ". An outbox cannot be resynced because its earlier rows have been deleted; an operator must resume the source"}
	}
	return err
}

// mostFailures is how often a feed may fail in the same way at the same place before a person is asked.
const mostFailures = 3

// sameFailure knows how the last feeds ended. It is used by one of them at a time.
type sameFailure struct {
	at, text string
	times    int
}

// check gives a feed's error, and says so when the server fails again and again behind the same place: with an event that it cannot send.
func (s *sameFailure) check(at string, err error, number int) error {
	var lost *source.Gap
	var held *source.Stop
	if err == nil || number != errReading || errors.As(err, &lost) || errors.As(err, &held) || strings.Contains(err.Error(), "same server") {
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
