package sqlite

import "errors"

// ErrTooComplex is returned for a statement that exceeds the limit of PrepareWithin.
var ErrTooComplex = errors.New("the statement is too complex")

// compileLimit is the state of PrepareWithin. It is zero at other times.
type compileLimit struct {
	maxAllocated int64
	exceeded     bool
}

// PrepareWithin is like Prepare on a sandboxed connection, but stops when compiling has taken the given memory. SQLite copies
// the expressions of a subquery to each place that uses them, so a short statement can grow exponentially.
func (c *Conn) PrepareWithin(sql string, bytes int64) (*Stmt, error) {
	c.compiling = compileLimit{maxAllocated: c.sandbox.allocated + bytes}
	defer func() { c.compiling = compileLimit{} }()
	s, err := c.Prepare(sql)
	if err != nil && c.compiling.exceeded {
		return nil, ErrTooComplex
	}
	return s, err
}

// checkCompileLimit reports whether PrepareWithin must stop.
func (c *Conn) checkCompileLimit() bool {
	if c.compiling.maxAllocated != 0 && c.sandbox.allocated > c.compiling.maxAllocated {
		c.compiling.exceeded = true
	}
	return c.compiling.exceeded
}
