package event

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// A source captures the update of a row's key as a deletion and an insertion, which consumers see as ordinary events.
// The same commit stores a key link from each of the two streams to the other. Compacting a row does not remove its
// links, but a trim of their segment does.
//
// A link can outlive the events of both streams, so it reveals neither key: its own key consists of hashes, and its
// data is the other key, encrypted with the first.

// KeyLinks is the system topic of key links. Earlier releases would count the events of a new system topic as user
// events. They ignore these streams, whose keys start with @ and therefore name no topic.
const KeyLinks = InterleavedWrites

// KeyLinkPrefix returns the key prefix of the links from a stream.
func KeyLinkPrefix(topic, key string) string { return "@keys/" + keyLinkName(topic, key) + "/" }

// NewKeyLink returns the commit that links a stream to another of its topic. A repeated link supersedes the first.
func NewKeyLink(topic, key, other string) *Commit {
	data := keyLinkCipher(topic, key).Seal(nil, nil, []byte(other), nil)
	e := &Event{ID: rand.Text(), Type: "linked", Data: data}
	return NewSystem(KeyLinks, KeyLinkPrefix(topic, key)+keyLinkName(topic, key, other), Expect{}, e, nil)
}

// ParseKeyLink returns the other key in the data of a link from a stream.
func ParseKeyLink(topic, key string, data []byte) (other string, _ error) {
	text, err := keyLinkCipher(topic, key).Open(nil, nil, data, nil)
	if err != nil {
		return "", errs.New(errs.Corrupt, "cannot decode a key update of stream %s/%s: %w", topic, key, err)
	}
	return string(text), nil
}

func keyLinkName(parts ...string) string {
	return base64.RawURLEncoding.EncodeToString(keyLinkHash("name", parts...)[:12])
}

func keyLinkCipher(topic, key string) cipher.AEAD {
	block, _ := aes.NewCipher(keyLinkHash("secret", topic, key)) // a hash has a valid length
	aead, _ := cipher.NewGCMWithRandomNonce(block)               // cannot fail for AES
	return aead
}

func keyLinkHash(purpose string, parts ...string) []byte {
	h := sha256.New()
	h.Write([]byte(purpose))
	for _, part := range parts {
		h.Write([]byte{0})
		h.Write([]byte(part))
	}
	return h.Sum(nil)
}
