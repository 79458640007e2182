package mysql

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// gtid is a global transaction ID, which identifies a transaction on every server that has it.
type gtid struct {
	// sourceID names an independent sequence. In MySQL, it is a server UUID, optionally followed by a colon and a tag.
	// In MariaDB, it is a domain ID.
	sourceID string
	server   uint32 // MariaDB only: ID of the originating server
	number   uint64
}

func (g gtid) String() string {
	if g.server != 0 {
		return fmt.Sprintf("%s-%d-%d", g.sourceID, g.server, g.number)
	}
	return g.sourceID + ":" + strconv.FormatUint(g.number, 10)
}

// gtids is a GTID set. In MySQL, it can hold any transactions. In MariaDB, it is a position: the last transaction of
// each domain in binlog order. Without gtid_strict_mode, that need not have the highest sequence number, because a
// statement on a replica takes a number that the primary uses too. Only the numbers of one server can be compared.
//
// go-mysql parses the text, but its set types are not used, because they have no difference operation.
type gtids struct {
	mariadb  bool
	bySource map[string]sequenceNumbers
}

// sequenceNumbers holds the sequence numbers of one source ID.
type sequenceNumbers struct {
	spans  []span
	server uint32 // MariaDB only: server ID of the last transaction
	// earlier holds, for MariaDB, the last sequence number of each other server that add has seen. It is not stored.
	earlier map[uint32]uint64
}

// span is an inclusive range of sequence numbers.
type span struct{ from, to uint64 }

// readGTIDs parses a comma-separated GTID set, such as 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5:7 for MySQL or 0-1-270
// for MariaDB.
func readGTIDs(text string, mariadb bool) (s gtids, err error) {
	s = gtids{mariadb, map[string]sequenceNumbers{}}
	return s, s.parse(text)
}

// parse stores the source IDs of a GTID set in s, replacing their previous sequence numbers.
func (s gtids) parse(text string) error {
	if text = strings.TrimSpace(text); text == "" {
		return nil
	}
	if s.mariadb {
		all, err := parseMariaDBGTIDs(text)
		for _, g := range all {
			s.bySource[g.sourceID] = sequenceNumbers{spans: []span{{1, g.number}}, server: g.server}
		}
		return err
	}
	parsed, err := mysql.ParseMysqlGTIDSet(text)
	if err != nil {
		return fmt.Errorf("invalid GTID set %q: %w", text, err)
	}
	for uuid, byTag := range *parsed.(*mysql.MysqlGTIDSet) {
		for tag, intervals := range byTag {
			var n sequenceNumbers
			for _, i := range intervals {
				n.spans = append(n.spans, span{uint64(i.Start), uint64(i.Stop - 1)})
			}
			s.bySource[strings.TrimSuffix(uuid.String()+":"+tag.String(), ":")] = n
		}
	}
	return nil
}

// parseMariaDBGTIDs parses a comma-separated list of MariaDB GTIDs, in which a domain may occur more than once.
func parseMariaDBGTIDs(text string) (all []gtid, err error) {
	for one := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		g, err := mysql.ParseMariadbGTID(one)
		if err != nil {
			return nil, err
		}
		all = append(all, gtid{sourceID: domainOf(g.DomainID), server: g.ServerID, number: g.SequenceNumber})
	}
	return all, nil
}

// append appends a GTID's text after the source ID: intervals such as 1-5:7 for MySQL, or the server ID and sequence
// number, such as 1-270, for MariaDB.
func (n sequenceNumbers) append(to []byte) []byte {
	if n.server != 0 {
		to = append(strconv.AppendUint(to, uint64(n.server), 10), '-')
		return strconv.AppendUint(to, n.spans[0].to, 10)
	}
	for i, s := range n.spans {
		if i > 0 {
			to = append(to, ':')
		}
		if to = strconv.AppendUint(to, s.from, 10); s.to > s.from {
			to = strconv.AppendUint(append(to, '-'), s.to, 10)
		}
	}
	return to
}

// separator returns the text that follows a source ID in the server's syntax.
func (s gtids) separator() string {
	if s.mariadb {
		return "-"
	}
	return ":"
}

// String returns the set in the server's syntax.
func (s gtids) String() string {
	var b []byte
	for i, sourceID := range slices.Sorted(maps.Keys(s.bySource)) {
		if i > 0 {
			b = append(b, ',')
		}
		b = s.bySource[sourceID].append(append(append(b, sourceID...), s.separator()...))
	}
	return string(b)
}

// MarshalJSON encodes the set with one member per source ID, so that a checkpoint patch contains only those that
// advanced.
func (s gtids) MarshalJSON() ([]byte, error) {
	all := map[string]string{}
	for sourceID, n := range s.bySource {
		all[sourceID] = string(n.append(nil))
	}
	return json.Marshal(all)
}

// read adds the members that MarshalJSON wrote.
func (s gtids) read(all map[string]string) error {
	for sourceID, text := range all {
		if err := s.parse(sourceID + s.separator() + text); err != nil {
			return err
		}
	}
	return nil
}

func (s gtids) clone() gtids {
	c := gtids{s.mariadb, maps.Clone(s.bySource)}
	for sourceID, n := range c.bySource {
		n.spans, n.earlier = slices.Clone(n.spans), maps.Clone(n.earlier)
		c.bySource[sourceID] = n
	}
	return c
}

// last returns the latest transaction of a MariaDB domain, which must be in the set.
func (s gtids) last(domain string) gtid {
	n := s.bySource[domain]
	return gtid{sourceID: domain, server: n.server, number: n.spans[0].to}
}

// has reports whether the set is known to contain g.
func (s gtids) has(g gtid) bool {
	n := s.bySource[g.sourceID]
	if s.mariadb && g.server != n.server {
		return g.number <= n.earlier[g.server]
	}
	for i := len(n.spans) - 1; i >= 0; i-- {
		if g.number >= n.spans[i].from {
			return g.number <= n.spans[i].to
		}
	}
	return false
}

// add inserts g. In MariaDB, g must be the next transaction of its domain in the binlog.
func (s gtids) add(g gtid) {
	n := s.bySource[g.sourceID]
	switch last := len(n.spans) - 1; {
	case s.mariadb:
		if last < 0 {
			n.spans = []span{{1, 0}}
		} else if g.server != n.server {
			if n.earlier == nil {
				n.earlier = map[uint32]uint64{}
			}
			n.earlier[n.server] = n.spans[0].to
		}
		n.server, n.spans[0].to = g.server, g.number
	case last >= 0 && n.spans[last].to+1 == g.number:
		n.spans[last].to++
	default:
		n.spans = join(append(n.spans, span{g.number, g.number}))
	}
	s.bySource[g.sourceID] = n
}

// join sorts spans and merges those that overlap or are adjacent.
func join(all []span) (joined []span) {
	slices.SortFunc(all, func(a, b span) int {
		if a.from < b.from {
			return -1
		}
		return 1
	})
	for _, one := range all {
		if last := len(joined) - 1; last >= 0 && one.from <= joined[last].to+1 {
			joined[last].to = max(joined[last].to, one.to)
			continue
		}
		joined = append(joined, one)
	}
	return joined
}

// minus returns the transactions of s that are not in others. For MariaDB, it compares only sequence numbers.
func (s gtids) minus(others gtids) gtids {
	left := gtids{s.mariadb, map[string]sequenceNumbers{}}
	for sourceID, n := range s.bySource {
		rest := slices.Clone(n.spans)
		for _, out := range others.bySource[sourceID].spans {
			var kept []span
			for _, in := range rest {
				if in.from < out.from {
					kept = append(kept, span{in.from, min(in.to, out.from-1)})
				}
				if in.to > out.to {
					kept = append(kept, span{max(in.from, out.to+1), in.to})
				}
			}
			rest = kept
		}
		if len(rest) > 0 {
			left.bySource[sourceID] = sequenceNumbers{spans: rest, server: n.server}
		}
	}
	return left
}

// within reports whether s is known to be a subset of others.
func (s gtids) within(others gtids) bool {
	for sourceID, n := range s.bySource {
		if s.mariadb {
			if !others.has(s.last(sourceID)) {
				return false
			}
			continue
		}
		o := others.bySource[sourceID]
		if len(n.spans) == 1 && len(o.spans) == 1 {
			if n.spans[0].from < o.spans[0].from || n.spans[0].to > o.spans[0].to {
				return false
			}
			continue
		}
		if len(gtids{s.mariadb, map[string]sequenceNumbers{sourceID: n}}.minus(others).bySource) > 0 {
			return false
		}
	}
	return true
}

// without returns a copy of the set that lacks g.
func (s gtids) without(g gtid) gtids {
	return s.minus(gtids{s.mariadb, map[string]sequenceNumbers{g.sourceID: {spans: []span{{g.number, g.number}}}}})
}
