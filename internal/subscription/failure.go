package subscription

import (
	"errors"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
)

// Errors that TxSink.Commit may return in addition to a *Failure.
var (
	ErrMoved   = errors.New("the checkpoint was modified concurrently")
	ErrUnknown = errors.New("the transaction may have been committed")
	// ErrBehind is returned by Rebuilder.Replace if it blocked the live table but the rebuilt table did not catch up.
	ErrBehind = errors.New("timed out waiting for the rebuilt table to catch up")
)

// EventFailure returns the failure of an event that cannot be converted for its sink because of err.
func EventFailure(err error) *Failure {
	return (&Failure{Fault: FaultEvent, Message: err.Error()}).causedBy(err)
}

// Classified reports whether a sink must return err unchanged, because the worker already knows how to handle it.
func Classified(err error) bool {
	var f *Failure
	return err == nil || errors.As(err, &f) || errors.Is(err, ErrMoved) || errors.Is(err, ErrUnknown) ||
		errs.AsPanic(err) != nil
}

// causedBy keeps err in f's chain if it is a recovered panic, so that it stops the lane regardless of f.Fault.
func (f *Failure) causedBy(err error) *Failure {
	if errs.AsPanic(err) != nil {
		f.panicked = err
	}
	return f
}

// Unwrap returns the recovered panic that caused the failure, or nil.
func (f *Failure) Unwrap() error { return f.panicked }

// Error returns the failure including the sink's own message. If that may quote events, the result is marked by package
// sensitive.
func (f *Failure) Error() string {
	text := f.StoredReason() + ": " + f.Message
	switch {
	case f.Message == "":
		return f.StoredReason()
	case f.Code+f.Table+f.Column == "":
		text = f.Message
	}
	if f.quotes == nil {
		return text
	}
	return sensitive.Mark(*f.quotes, f.summary(), text)
}

// summary describes the failure without the sink's message.
func (f *Failure) summary() string {
	if f.Reason+f.Code+f.Table+f.Column == "" {
		return "delivery failed"
	}
	return f.StoredReason()
}

// parkedByConsumer is the stored reason of an event that a consumer has parked.
const parkedByConsumer = "parked by a consumer"

// of returns the failure of delivery d, with the events that its message may quote.
func (f *Failure) of(d *Delivery) *Failure {
	// Gesta's own messages and connection errors have no code, table or column.
	outage := f.Fault == FaultSink || f.Fault == FaultTransient || f.Fault == FaultSize
	if len(d.items) == 0 || f.Lost || outage && f.Code+f.Table+f.Column == "" || f.Fault == FaultStop && f.Code == "" {
		return f
	}
	about := subjectOf(&d.items[0].event.View)
	if len(d.items) > 1 || d.items[0].event.isDefinition() {
		about = sensitive.Subject{Read: d.at}
		for _, it := range d.items {
			topic := string(it.event.View.Topic)
			if it.event.isDefinition() {
				topic = it.event.Table.Topic
			}
			if !slices.Contains(about.Topics, topic) {
				about.Topics = append(about.Topics, topic)
			}
		}
	}
	marked := *f
	if marked.quotes = &about; f.Fault == FaultPark && f.Reason != "" {
		marked.Reason, marked.Message = parkedByConsumer, f.Reason
	}
	return &marked
}

// subjectOf returns the subject of a message about one event.
func subjectOf(v *eventwire.View) sensitive.Subject {
	return sensitive.Event(string(v.Topic), string(v.Key), v.Revision)
}

// codeNoAnswer is the Code of a failure in which the sink or consumer did not respond.
const codeNoAnswer = "no answer"

// StoredReason returns the part of the failure that is safe to store: Reason, or else the code, table and column.
func (f *Failure) StoredReason() string {
	if f.Reason != "" {
		return f.Reason
	}
	var parts []string
	for _, part := range []struct{ name, value string }{{"code", f.Code}, {"table", f.Table}, {"column", f.Column}} {
		if part.name == "code" && part.value == codeNoAnswer {
			parts = append(parts, "no response")
		} else if part.value != "" {
			parts = append(parts, part.name+" "+part.value)
		}
	}
	if len(parts) == 0 {
		return "refused"
	}
	return strings.Join(parts, ", ")
}
