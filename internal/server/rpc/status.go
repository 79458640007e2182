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

	"github.com/gesta-db/gesta/internal/base/errs"
)

// domain is the ErrorInfo domain of Gesta's error codes.
const domain = "gesta"

const (
	// clientStatusBytes is the maximum wire size of a status's strings in a call's trailers. Java and Python clients
	// accept 8 KiB of headers; the remainder is left for other fields and for headers that proxies add.
	clientStatusBytes = 7 << 10
	// rejectionCode is the detail that holds the code of a handler's rejection. Programs branch on it.
	rejectionCode = "rejection_code"
	// omittedDetails is the detail that counts the details dropped for lack of space.
	omittedDetails = "details_left_out"
)

// ToStatus converts an error to a gRPC status error for clients.
func ToStatus(err error) error { return ToStatusWithin(err, clientStatusBytes) }

// ToStatusWithin is like ToStatus, but limits the status's strings to the given number of bytes. All conversions to
// gRPC errors go through it.
func ToStatusWithin(err error, maxBytes int) error {
	var e *errs.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &e):
		return statusOf(errs.As(err), maxBytes)
	case isStatus(err):
		return err // from the health or reflection service, or from the transport
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return status.FromContextError(err).Err()
	}
	return statusOf(errs.As(err), maxBytes)
}

func isStatus(err error) bool {
	_, ok := status.FromError(err)
	return ok
}

// FromStatus decodes an error that ToStatus encoded. The result ok is false for other errors, such as transport errors.
func FromStatus(err error) (e *errs.Error, ok bool) {
	s, isStatus := status.FromError(err)
	if !isStatus {
		return nil, false
	}
	for _, detail := range s.Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok && info.GetDomain() == domain {
			code := cmp.Or(errs.Code(info.GetReason()), errs.Internal)
			return &errs.Error{Code: code, Message: s.Message(), Details: info.GetMetadata()}, true
		}
	}
	return nil, false
}

// statusOf builds the status. It always keeps the code and reason, and as much of the message and details as fits.
func statusOf(e *errs.Error, maxBytes int) error {
	info := &errdetails.ErrorInfo{Reason: string(e.Code), Domain: domain, Metadata: map[string]string{}}
	maxBytes -= base64Len(len(info.Reason) + len(domain) + len(omittedDetails) + 16)
	message, details := ValidUTF8(e.Message), 0
	for name, value := range e.Details {
		details += costOfDetail(name, value)
	}
	if costOfMessage(message)+details > maxBytes {
		message = truncateMessage(message, max(maxBytes/2, maxBytes-details))
	}
	maxBytes -= costOfMessage(message)
	missing := 0
	for _, name := range byPriority(e.Details) {
		if cost := costOfDetail(name, e.Details[name]); cost <= maxBytes {
			info.Metadata[ValidUTF8(name)] = ValidUTF8(e.Details[name])
			maxBytes -= cost
		} else {
			missing++
		}
	}
	if missing > 0 {
		earlier, _ := strconv.Atoi(e.Details[omittedDetails]) // it is usually absent
		info.Metadata[omittedDetails] = strconv.Itoa(earlier + missing)
	}
	detailed, err := status.New(codes.Code(errs.RowOf(e.Code).GRPC), message).WithDetails(info)
	if err != nil {
		panic(fmt.Sprintf("cannot encode ErrorInfo: %v", err)) // unreachable: all strings are valid UTF-8
	}
	return detailed.Err()
}

// byPriority returns the names of the details with rejectionCode and omittedDetails first, then by size, so that as many
// as possible fit.
func byPriority(details map[string]string) []string {
	size := func(name string) int {
		if name == rejectionCode || name == omittedDetails {
			return 0
		}
		return len(name) + len(details[name])
	}
	return slices.SortedFunc(maps.Keys(details), func(a, b string) int {
		return cmp.Or(cmp.Compare(size(a), size(b)), cmp.Compare(a, b))
	})
}

// base64Len returns the size of n bytes in base64, the wire encoding of details.
func base64Len(n int) int { return (4*n + 2) / 3 }

// detailOverhead is the Protobuf overhead of a detail: the tags and lengths of the map entry, its name and its value.
const detailOverhead = 12

func costOfDetail(name, value string) int {
	return base64Len(len(ValidUTF8(name)) + len(ValidUTF8(value)) + detailOverhead)
}

// costOfMessage returns the wire size of a message. It is sent twice: with the details, and in a header, where
// percent-encoded bytes take three bytes each.
func costOfMessage(s string) int {
	n := base64Len(len(s))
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

// truncateMessage truncates a message after the last character that fits, and appends an ellipsis.
func truncateMessage(s string, maxBytes int) string {
	const more = "…"
	header := 0
	for i, r := range s {
		end := i + utf8.RuneLen(r)
		for ; i < end; i++ {
			header += costInHeader(s[i])
		}
		if header+base64Len(end+len(more))+3*len(more) > maxBytes {
			return s[:end-utf8.RuneLen(r)] + more
		}
	}
	return s
}

// ValidUTF8 replaces invalid UTF-8 in s, so that it can be used as a Protobuf string.
func ValidUTF8(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }
