package event

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
)

// Digest returns a hash of the commit's content: its streams in order, each with topic, key and canonical events,
// including IDs. It excludes expectations, conditions and traceparents, because a retry may change them and still be
// the same commit. Commits with equal digests are the same. The digest is stored with the command ID, so its definition
// must never change. If Request is set, it is the digest.
func (c *Commit) Digest() [32]byte {
	if c.Request != nil {
		return *c.Request
	}
	return c.digest()
}

// digest hashes the commit's streams and events; see Digest.
func (c *Commit) digest() (digest [32]byte) {
	w := digester{sha256.New()}
	w.Write([]byte("gesta commit 1\n"))
	w.number(len(c.Streams))
	for i := range c.Streams {
		s := &c.Streams[i]
		w.part(s.Topic)
		w.part(s.Key)
		w.number(len(s.Events))
		for j := range s.Events {
			before, _, after := splitAtTraceparent(s.Events[j].Bytes)
			w.number(len(before) + len(after))
			w.Write(before)
			w.Write(after)
		}
	}
	w.Sum(digest[:0])
	return digest
}

// RequestDigest returns the hash of a command's content, for Commit.Request. It is stored, so its definition must never
// change.
func RequestDigest(command string, p *Payload) (digest [32]byte) {
	b := append(make([]byte, 0, 1024), "gesta command 1\n"...) // usually stays on the stack
	for _, part := range []string{command, p.ContentType, p.Type} {
		b = append(binary.LittleEndian.AppendUint64(b, uint64(len(part))), part...)
	}
	b = append(binary.LittleEndian.AppendUint64(b, uint64(len(p.Data))), p.Data...)
	return sha256.Sum256(b)
}

// digester hashes length-prefixed parts, so that different lists of parts never produce the same input.
type digester struct{ hash.Hash }

// number hashes n as eight bytes.
func (d digester) number(n int) {
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], uint64(n))
	d.Write(b[:])
}

// part hashes the length of b and then b.
func (d digester) part(b []byte) {
	d.number(len(b))
	d.Write(b)
}
