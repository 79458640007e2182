package entity

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// Rejections must fit in small transports such as headers. Text beyond these limits is dropped, so that an oversized
// rejection is still delivered.
const (
	maxRejectionBytes = 16 * limits.KiB // total of all strings
	maxDetails        = 64
	maxCodeBytes      = 256
)

// rejectionError converts a handler's rejection of a command to the error for the caller. A rejection with the code
// "invalid" and a field becomes errs.Invalid, so that a malformed command has the same code whether the server or the
// handler detects it.
func rejectionError(d *Decision) error {
	code := truncate(d.Code, maxCodeBytes)
	e := &errs.Error{Code: errs.Rejected, Message: truncate(d.Message, maxRejectionBytes/2), Details: make(map[string]string, min(len(d.Details), maxDetails)+1)}
	room := maxRejectionBytes - len(code) - len(e.Message)
	omitted := 0
	for _, name := range slices.Sorted(maps.Keys(d.Details)) {
		value := d.Details[name]
		size := len(name) + len(value)
		if size > room || len(e.Details) == maxDetails {
			omitted++
			continue
		}
		room -= size
		e.Details[strings.ToValidUTF8(name, "\uFFFD")] = strings.ToValidUTF8(value, "\uFFFD")
	}
	if omitted > 0 {
		e.Details["details_left_out"] = strconv.Itoa(omitted)
	}
	if code == string(errs.Invalid) && d.Details["field"] != "" {
		e.Code = errs.Invalid
		e.Details["field"] = truncate(d.Details["field"], maxTextBytes)
	} else {
		e.Details["rejection_code"] = code
	}
	if e.Message == "" {
		e.Message = "the command was rejected: " + code
	}
	return e
}

// truncate cuts s to limit bytes at a rune boundary, and replaces invalid UTF-8.
func truncate(s string, limit int) string {
	if len(s) > limit {
		for limit > 0 && !utf8.RuneStart(s[limit]) {
			limit--
		}
		s = s[:limit]
	}
	return strings.ToValidUTF8(s, "\uFFFD")
}
