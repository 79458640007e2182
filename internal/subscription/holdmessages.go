package subscription

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"slices"
	"strings"
)

// The sink's message about a failed event may quote the event, and an erasure does not rewrite checkpoints. The message
// is therefore kept only in the worker's memory. A consumer's reason for parking an event must survive a restart, so it
// is stored, but encrypted with a key that is derived from the event. Erasing the event destroys the key.

// maxHoldMessage is the maximum length of a message, in bytes.
const maxHoldMessage = 500

// event returns the key of the stream's event at a revision.
func (p HoldKey) event(revision uint64) HoldKey {
	return HoldKey{Topic: p.Topic, Key: p.Key, Alone: revision}
}

// keepMessage records the sink's message about a held event, and drops those of events that are no longer held.
func (q *retries) keepMessage(event HoldKey, message string) {
	maps.DeleteFunc(q.messages, func(p HoldKey, _ string) bool {
		return q.holds[p].Revision != p.Alone && q.holds[p.Stream()].Revision != p.Alone
	})
	if len(message) > maxHoldMessage {
		message = message[:maxHoldMessage] + "…"
	}
	q.messages[event] = strings.ToValidUTF8(message, "")
}

// explainHold records the failure of an event in its hold, which must already be stored under p.
func (c *Core) explainHold(p HoldKey, e *Event, f *Failure) {
	h := c.cursor.Holds[p]
	h.Reason, h.Sealed = truncateReason(f.StoredReason()), ""
	if f.Reason == parkedByConsumer {
		stored := e.stored
		if stored == nil {
			stored = e.View.Event
		}
		h.Sealed = seal(stored, truncateReason(f.Message))
	}
	c.cursor.Holds[p] = h
	c.retries.keepMessage(p.event(h.Revision), f.Message)
}

// HoldMessages returns a copy of the sink's messages about held events.
func (c *Core) HoldMessages() map[HoldKey]string { return maps.Clone(c.retries.messages) }

// holdMessages returns the sink's messages about the lane's held events.
func (r *laneRunner) holdMessages() map[HoldKey]string {
	w, _ := r.state()
	got := make(chan map[HoldKey]string, 1)
	if w == nil || !w.post(func() { got <- w.core.HoldMessages() }) {
		return nil
	}
	return <-got
}

// cipherOf returns the cipher whose key is derived from an encoded event.
func cipherOf(event []byte) cipher.AEAD {
	key := sha256.Sum256(event)
	block, _ := aes.NewCipher(key[:]) // neither call can fail for this key size
	gcm, _ := cipher.NewGCM(block)
	return gcm
}

// seal encrypts text with an event as the key. The nonce is derived from both, so that the core stays deterministic.
func seal(event []byte, text string) string {
	gcm, sum := cipherOf(event), sha256.Sum256(slices.Concat(event, []byte{0}, []byte(text)))
	nonce := sum[:gcm.NonceSize()]
	return base64.RawStdEncoding.EncodeToString(gcm.Seal(slices.Clone(nonce), nonce, []byte(text), nil))
}

// unseal is the inverse of seal. It returns "" if event is not the one that the text was sealed with.
func unseal(event []byte, sealed string) string {
	gcm := cipherOf(event)
	b, err := base64.RawStdEncoding.DecodeString(sealed)
	if err != nil || len(b) < gcm.NonceSize() {
		return ""
	}
	text, _ := gcm.Open(nil, b[:gcm.NonceSize()], b[gcm.NonceSize():], nil)
	return string(text)
}
