package client

import (
	"context"
	"hash/maphash"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// shortQueryTime is half of the time after which a server abandons a lookup.
const shortQueryTime = 500 * time.Millisecond

var statementSeed = maphash.MakeSeed()

// shortQueries holds the hashes of the statements whose last result took one response and less than shortQueryTime. Only
// those are sent as lookups, because a lookup that is large or slow must run again. A statement may evict another.
type shortQueries [1024]atomic.Uint64

func (s *shortQueries) slot(sql string) (slot *atomic.Uint64, hash uint64) {
	hash = maphash.String(statementSeed, sql)
	return &s[hash%uint64(len(s))], hash
}

func (s *shortQueries) has(sql string) bool {
	slot, hash := s.slot(sql)
	return slot.Load() == hash
}

func (s *shortQueries) set(sql string, short bool) {
	if slot, hash := s.slot(sql); short {
		slot.Store(hash)
	} else {
		slot.CompareAndSwap(hash, 0)
	}
}

// lookupQuery sends a query as a lookup. It returns neither a result nor an error if the caller must use the ordinary RPC.
func (c *Client) lookupQuery(ctx context.Context, q *gestav1.QueryRequest) (*QueryResult, error) {
	request, err := proto.Marshal(q)
	if err != nil {
		return nil, nil
	}
	response, complete, failed := c.lookup(ctx, queryLookup, request)
	if failed != nil {
		return nil, failed
	}
	if !complete {
		return nil, nil
	}
	result := &QueryResult{}
	if _, err := result.addResponse(q, response); err != nil {
		return nil, err
	}
	return result, nil
}
