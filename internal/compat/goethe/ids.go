package goethe

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// idDigits is the length of an ID. Goethe's own IDs are nanoseconds since 1970.
const idDigits = 19

// idOf returns the ID of the event at an offset.
func idOf(offset uint64) string { return fmt.Sprintf("%0*d", idDigits, offset) }

// parsedID selects the first event at or after an offset or a recorded time.
type parsedID struct {
	offset uint64
	time   time.Time // if zero, offset applies
}

// parseID parses a number, a date or an RFC 3339 time. The ID need not belong to an event.
func parseID(id string) (parsedID, error) {
	if strings.Trim(id, "0123456789") != "" {
		point, err := event.ParsePoint("time:"+id, false)
		if err != nil {
			return parsedID{}, errs.New(errs.Invalid, "current_event.id %.80q is not an event ID or a time; use an event's ID, or a time such as 2019-05-03 or 2019-05-03T10:00:00Z", id)
		}
		return parsedID{time: point.Time}, nil
	}
	// In byte order, a longer ID sorts after its prefix.
	longer := len(id) > idDigits
	id = (id + strings.Repeat("0", idDigits))[:idDigits]
	n, _ := strconv.ParseUint(id, 10, 64) // 19 digits always fit in a uint64
	if longer {
		n++
	}
	if id[0] == '0' {
		return parsedID{offset: n}, nil
	}
	return parsedID{time: time.Unix(0, int64(min(n, math.MaxInt64)))}, nil
}
