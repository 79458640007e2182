package bench

import "math/rand/v2"

// idGenerator cheaply generates unique, unordered event IDs for one run. An ID has 26 characters: 13 encode a permuted
// counter, and 13 tie it to the run. IDs can be decoded, so verification needs no list of them.
type idGenerator struct{ key, bind uint64 }

const (
	idSize   = 26
	half     = idSize / 2
	alphabet = "0123456789abcdefghjkmnpqrstvwxyz"
	// workerShift allows 2^40 events per worker.
	workerShift = 40
)

func newIDGenerator() idGenerator { return idGenerator{rand.Uint64(), rand.Uint64()} }

// prefix returns a prefix that distinguishes this run's stream keys from those of other runs.
func (n idGenerator) prefix() string {
	var b [half]byte
	encodeBase32(b[:], scramble(n.bind))
	return string(b[:6])
}

func (n idGenerator) append(dst []byte, worker int, seq uint64) []byte {
	x := scramble((uint64(worker)<<workerShift | seq) ^ n.key)
	var b [idSize]byte
	encodeBase32(b[:half], x)
	encodeBase32(b[half:], scramble(x^n.bind))
	return append(dst, b[:]...)
}

// decode returns the worker and sequence number of an ID. ok is false if the ID is not from this run.
func (n idGenerator) decode(id string) (worker int, seq uint64, ok bool) {
	if len(id) != idSize {
		return 0, 0, false
	}
	x, ok := decodeBase32(id[:half])
	if !ok {
		return 0, 0, false
	}
	if y, ok := decodeBase32(id[half:]); !ok || y != scramble(x^n.bind) {
		return 0, 0, false
	}
	v := unscramble(x) ^ n.key
	return int(v >> workerShift), v & (1<<workerShift - 1), true
}

// scramble is a bijection on uint64 (the SplitMix64 finalizer). unscramble is its inverse.
func scramble(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

func unscramble(x uint64) uint64 {
	x = (x ^ x>>31 ^ x>>62) * 0x319642b2d24d8ec3
	x = (x ^ x>>27 ^ x>>54) * 0x96de1b173f119089
	return x ^ x>>30 ^ x>>60
}

// encodeBase32 encodes 64 bits as 13 characters, least significant first.
func encodeBase32(dst []byte, x uint64) {
	for i := range dst {
		dst[i] = alphabet[x&31]
		x >>= 5
	}
}

func decodeBase32(s string) (x uint64, ok bool) {
	for i := len(s) - 1; i >= 0; i-- {
		v := digitValues[s[i]]
		if v == 0 {
			return 0, false
		}
		x = x<<5 | uint64(v-1)
	}
	return x, true
}

// digitValues maps each character to its index in the alphabet plus one. Other bytes map to 0.
var digitValues = func() (t [256]byte) {
	for i := range alphabet {
		t[alphabet[i]] = byte(i + 1)
	}
	return t
}()
