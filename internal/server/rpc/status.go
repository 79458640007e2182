package rpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/errs"
)

// domain says whose reasons the codes are.
const domain = "gesta"

const (
	// clientRoom is what the texts of a status may take in a call's trailers, in bytes on the wire. Clients of Java and
	// Python accept 8 KiB of headers; the rest is for the other fields, and for what proxies add.
	clientRoom = 7 << 10
	// rejectionCode is the detail that has the code of a handler's rejection: programs decide by it.
	rejectionCode = "rejection_code"
	// leftOut is the detail that counts those which had no room.
	leftOut = "details_left_out"
)

// ToStatus makes gRPC's error of one of ours, for clients.
func ToStatus(err error) error { return ToStatusWithin(err, clientRoom) }

// ToStatusWithin is ToStatus for who accepts so many bytes of texts. It is the one place where an error of ours becomes
// gRPC's.
func ToStatusWithin(err error, room int) error {
	var e *errs.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &e):
		return statusOf(errs.As(err), room)
	case isStatus(err):
		return err // of the health or reflection service, or of the transport
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return status.FromContextError(err).Err()
	}
	return statusOf(errs.As(err), room)
}

func isStatus(err error) bool {
	_, ok := status.FromError(err)
	return ok
}

// FromStatus returns the error that ToStatus put on the wire; ok is false when the error is the transport's own.
func FromStatus(err error) (e *errs.Error, ok bool) {
	s, isStatus := status.FromError(err)
	if !isStatus {
		return nil, false
	}
	for _, d := range s.Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok && info.GetDomain() == domain {
			code := cmp.Or(errs.Code(info.GetReason()), errs.Internal)
			return &errs.Error{Code: code, Message: s.Message(), Details: info.GetMetadata()}, true
		}
	}
	return nil, false
}

// statusOf keeps code and reason whatever the length of the texts: of those, what has room.
func statusOf(e *errs.Error, room int) error {
	info := &errdetails.ErrorInfo{Reason: string(e.Code), Domain: domain, Metadata: map[string]string{}}
	room -= coded(len(info.Reason) + len(domain) + len(leftOut) + 16)
	message, details := Valid(e.Message), 0
	for name, value := range e.Details {
		details += costOfDetail(name, value)
	}
	if costOfMessage(message)+details > room {
		message = shorten(message, max(room/2, room-details))
	}
	room -= costOfMessage(message)
	missing := 0
	for _, name := range byUse(e.Details) {
		if cost := costOfDetail(name, e.Details[name]); cost <= room {
			info.Metadata[Valid(name)] = Valid(e.Details[name])
			room -= cost
		} else {
			missing++
		}
	}
	if missing > 0 {
		info.Metadata[leftOut] = strconv.Itoa(missing)
	}
	detailed, err := status.New(codes.Code(errs.RowOf(e.Code).GRPC), message).WithDetails(info)
	if err != nil {
		panic(fmt.Sprintf("cannot encode ErrorInfo: %v", err)) // it holds nothing but valid strings
	}
	return detailed.Err()
}

// byUse sorts the names of details: the rejection's code first, then the shortest, so that most have room.
func byUse(details map[string]string) []string {
	size := func(name string) int {
		if name == rejectionCode {
			return 0
		}
		return len(name) + len(details[name])
	}
	return slices.SortedFunc(maps.Keys(details), func(a, b string) int {
		return cmp.Or(cmp.Compare(size(a), size(b)), cmp.Compare(a, b))
	})
}

// coded is what bytes take in base64, as which the details travel.
func coded(n int) int { return (4*n + 2) / 3 }

// fieldSizes is what Protobuf adds to a detail: tags and lengths of the entry, its name and its value.
const fieldSizes = 12

func costOfDetail(name, value string) int {
	return coded(len(Valid(name)) + len(Valid(value)) + fieldSizes)
}

// costOfMessage counts a message twice: it travels as a header, in which all but plain characters take three bytes
// each, and with the details.
func costOfMessage(s string) int {
	n := coded(len(s))
	for i := range len(s) {
		n += costInHeader(s[i])
	}
	return n
}

func costInHeader(b byte) int {
	if b >= ' ' && b <= '~' && b != '%' {
		return 1
	}
	return 3
}

// shorten cuts a message behind the last character for which there is room.
func shorten(s string, room int) string {
	const more = "…"
	header := 0
	for i, r := range s {
		end := i + utf8.RuneLen(r)
		for ; i < end; i++ {
			header += costInHeader(s[i])
		}
		if header+coded(end+len(more))+3*len(more) > room {
			return s[:end-utf8.RuneLen(r)] + more
		}
	}
	return s
}

// Valid makes any text fit for a protobuf string.
func Valid(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }
