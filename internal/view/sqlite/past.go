package sqlite

// PastFunction is the function that returns, for a shard's number, the offset as of which a statement reads it.
const PastFunction = InternalPrefix + "at"

// SetPast sets the source of PastFunction's results. The function fails if offsetIn is nil or reports false.
func (c *Conn) SetPast(offsetIn func(shard uint32) (uint64, bool)) { c.past = offsetIn }

func pastOffset(r Result, args arguments) {
	if r.c.past != nil {
		if offset, ok := r.c.past(uint32(args.at(0).Int())); ok {
			r.Int(int64(offset))
			return
		}
	}
	r.fail("the query has no past position in a shard of its views")
}
