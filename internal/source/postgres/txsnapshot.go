package postgres

import (
	"context"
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

// precedes reports whether s sees fewer transactions than other, and was therefore taken earlier.
func (s *snapshot) precedes(other *snapshot) bool {
	return s.xmax < other.xmax || s.xmax == other.xmax && len(s.running) > len(other.running)
}

// String returns the snapshot in the format of pg_current_snapshot().
func (s snapshot) String() string {
	running := make([]string, len(s.running))
	for i, xid := range s.running {
		running[i] = strconv.FormatUint(xid, 10)
	}
	return fmt.Sprintf("%d:%d:%s", s.xmin, s.xmax, strings.Join(running, ","))
}

// currentSnapshot returns the snapshot of a new statement.
func currentSnapshot(ctx context.Context, sql session) (snapshot, error) {
	return beginAndSnapshot(ctx, sql, "")
}

// beginReadOnly starts a transaction whose queries share one snapshot.
const beginReadOnly = "begin isolation level repeatable read read only"

// beginAndSnapshot runs the statements that start a transaction, and returns the transaction's snapshot.
func beginAndSnapshot(ctx context.Context, sql session, begin string) (snapshot, error) {
	all, err := sql.run(ctx, begin+"; select pg_current_snapshot()")
	if err != nil {
		return snapshot{}, err
	}
	return readSnapshot(all[0][0])
}
