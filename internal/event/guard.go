package event

import (
	"bytes"
	"strconv"

	"github.com/gesta-db/gesta/api/wire"
)

// decodeGuard decodes a gesta.v1.Guard and adds it to the commit.
func (m *builder) decodeGuard(b []byte) error {
	c := m.commit
	if c.NumChecked() == m.lim.CommitStreams {
		return m.reject("guards", overLimit("commit_streams", c.NumChecked()+1, m.lim.CommitStreams, "or more streams, including those that are written"))
	}
	var g Append
	if name, bad := m.scanGuard(b, &g); bad != nil {
		return m.reject(guardField(len(c.Guards))+name, bad)
	}
	g.Topic, g.Key = m.copyBytes(g.Topic), m.copyBytes(g.Key)
	c.Guards = append(c.Guards, g)
	return nil
}

// scanGuard decodes and validates a guard, which aliases b. On failure, name is the suffix of the field's path.
func (m *builder) scanGuard(b []byte, g *Append) (name string, bad *problem) {
	for f := (wire.Field{}); len(b) > 0; {
		rest, ok := f.Next(b)
		switch {
		case !ok:
			return "", malformedField()
		case f.Is(1, wire.Bytes):
			g.Topic = f.Bytes
		case f.Is(2, wire.Bytes):
			g.Key = f.Bytes
		case f.Is(3, wire.Bytes):
			if bad := g.Expect.scan(f.Bytes); bad != nil {
				return ".expectation", bad
			}
		default:
			return "", unknownField(&f)
		}
		b = rest
	}
	if bad := topicProblem(g.Topic, m.lim.TopicBytes); bad != nil {
		return ".topic", bad
	}
	if g.Expect.Kind == Any {
		return ".expectation", invalid("must be a revision, none or exists")
	}
	return ".key", textProblem(g.Key, "key_bytes", m.lim.KeyBytes)
}

// checkGuards rejects a guard on a stream that the commit also writes or guards.
func (m *builder) checkGuards() error {
	c := m.commit
	for i := range c.Guards {
		for j := range len(c.Streams) + i {
			if g, s := &c.Guards[i], c.Checked(j); bytes.Equal(g.Key, s.Key) && bytes.Equal(g.Topic, s.Topic) {
				return m.reject(guardField(i), invalid("names a stream that the commit already writes or guards; give each stream one expectation"))
			}
		}
	}
	return nil
}

// guardField returns the field path of the guard with index i.
func guardField(i int) string { return "guards[" + strconv.Itoa(i) + "]" }
