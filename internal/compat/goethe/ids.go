package goethe

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// digits is the length of an id. The original's are nanoseconds since 1970.
const digits = 19

// idOf is the id of the event at an offset.
func idOf(offset uint64) string { return fmt.Sprintf("%0*d", digits, offset) }

// place is what an id stands for: the first event at or after an offset, or recorded at or after a time.
type place struct {
	offset uint64
	time   time.Time // zero: offset counts
}

// parsePlace reads an id, which no event needs to have: a number, a date, or a time as RFC 3339 writes it.
func parsePlace(id string) (place, error) {
	if strings.Trim(id, "0123456789") != "" {
		point, err := event.ParsePoint("time:"+id, false)
		if err != nil {
			return place{}, errs.New(errs.Invalid, "current_event.id %.80q is not an event ID or a time; use an event's ID, or a time such as 2019-05-03 or 2019-05-03T10:00:00Z", id)
		}
		return place{time: point.Time}, nil
	}
	// In the order of bytes, a longer id is after the one that it begins with.
	longer := len(id) > digits
	id = (id + strings.Repeat("0", digits))[:digits]
	n, _ := strconv.ParseUint(id, 10, 64) // 19 digits fit
	if longer {
		n++
	}
	if id[0] == '0' {
		return place{offset: n}, nil
	}
	return place{time: time.Unix(0, int64(min(n, math.MaxInt64)))}, nil
}
