package postgres

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// snapshot describes which transactions a query sees: all below xmin, none from xmax on, and those in between that are
// not running.
type snapshot struct {
	xmin, xmax uint64
	running    []uint64
}

// readSnapshot parses the result of pg_current_snapshot(), for example 10:20:10,14,15.
func readSnapshot(text string) (s snapshot, err error) {
	parts := strings.Split(text, ":")
	if len(parts) != 3 {
		return s, fmt.Errorf("invalid transaction snapshot %q", text)
	}
	numbers := parts[:2]
	if parts[2] != "" {
		numbers = append(numbers, strings.Split(parts[2], ",")...)
	}
	all := make([]uint64, len(numbers))
	for i, number := range numbers {
		if all[i], err = strconv.ParseUint(number, 10, 64); err != nil {
			return s, fmt.Errorf("invalid transaction snapshot %q: %w", text, err)
		}
	}
	return snapshot{xmin: all[0], xmax: all[1], running: all[2:]}, nil
}

// sees reports whether a committed transaction is visible in the snapshot. The stream provides only the low 32 bits of
// the ID, which suffice because streamed transactions are within two billion of the latest.
func (s *snapshot) sees(xid uint32) bool {
	full := s.xmax + uint64(int64(int32(xid-uint32(s.xmax))))
	return full < s.xmin || full < s.xmax && !slices.Contains(s.running, full)
}
