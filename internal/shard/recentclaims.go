package shard

// maxRecentClaims limits the applied events in recentClaims. They cover the time that a task spends in the queue.
const maxRecentClaims = 4 << 10

// recentClaims indexes the newest claim events to which this leader has assigned offsets, including those that are not
// applied yet. For the streams that it has, it overrides what the resolver found.
type recentClaims struct {
	from    uint64               // every claim event after this offset has a row
	rows    []claimRow           // by offset
	heads   map[string]claimHead // the newest row of each stream
	holders map[string]int       // the number of heads with each tag
}

// claimRow is one claim event.
type claimRow struct {
	stream string
	claimHead
}

// add adds the next event.
func (r *recentClaims) add(row claimRow) {
	if r.heads == nil {
		r.heads = map[string]claimHead{}
		r.holders = map[string]int{}
	}
	r.forget(row.stream)
	r.rows = append(r.rows, row)
	r.heads[row.stream] = row.claimHead
	for _, tag := range row.tags {
		r.holders[tag]++
	}
}

// forget removes the head of a stream, if there is one.
func (r *recentClaims) forget(stream string) {
	for _, tag := range r.heads[stream].tags {
		r.holders[tag]--
		if r.holders[tag] == 0 {
			delete(r.holders, tag)
		}
	}
	delete(r.heads, stream)
}

// trim drops the oldest rows that exceed the limit, but none after the applied offset.
func (r *recentClaims) trim(applied uint64) {
	for len(r.rows) > maxRecentClaims && r.rows[maxRecentClaims].offset <= applied {
		oldest := r.rows[0]
		if r.heads[oldest.stream].offset == oldest.offset {
			r.forget(oldest.stream)
		}
		r.from = oldest.offset
		r.rows[0] = claimRow{}
		r.rows = r.rows[1:]
	}
}

// truncate drops the rows after an offset, because their entry was not proposed.
func (r *recentClaims) truncate(last uint64) {
	rows := r.rows
	if len(rows) == 0 || rows[len(rows)-1].offset <= last {
		return
	}
	*r = recentClaims{from: r.from}
	for i := 0; rows[i].offset <= last; i++ {
		r.add(rows[i])
	}
}
