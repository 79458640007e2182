package oidc

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"testing"
)

// Providers deviate from RFC 7518 in harmless ways, which must not lock their users out. Unsafe keys are rejected.
func TestKeyEncodings(t *testing.T) {
	raw, padded := base64.RawURLEncoding.EncodeToString, base64.URLEncoding.EncodeToString
	modulus := func(bits int) *big.Int { return new(big.Int).SetBit(big.NewInt(1), bits-1, 1) }
	rsaKey := &rsa.PublicKey{N: modulus(2048), E: 65537}
	n := rsaKey.N.Bytes()
	ecKey, point := keyWithShortX(t)
	edKey := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public().(ed25519.PublicKey)

	type members = map[string]any
	valid := map[string]members{
		"RSA": {"kty": "RSA", "n": raw(n), "e": "AQAB"},
		"EC":  {"kty": "EC", "crv": "P-256", "x": raw(point[1:33]), "y": raw(point[33:])},
		"OKP": {"kty": "OKP", "crv": "Ed25519", "x": raw(edKey)},
	}
	for name, c := range map[string]struct {
		kind    string
		changes members
		want    interface{ Equal(crypto.PublicKey) bool } // nil if the key must be rejected
	}{
		"RSA":                    {"RSA", nil, rsaKey},
		"padded modulus":         {"RSA", members{"n": padded(n)}, rsaKey},
		"leading zeros":          {"RSA", members{"n": raw(slices.Concat([]byte{0}, n)), "e": "AAEAAQ"}, rsaKey},
		"unusable certificates":  {"RSA", members{"x5c": []string{"?"}, "x5t": 1, "x5u": "file:x"}, rsaKey},
		"unregistered operation": {"RSA", members{"key_ops": []string{"verify", "other"}}, rsaKey},
		"private parameter":      {"RSA", members{"d": "AQAB"}, rsaKey},
		"EC":                     {"EC", nil, ecKey},
		"short coordinate":       {"EC", members{"x": raw(point[2:33])}, ecKey},
		"padded coordinate":      {"EC", members{"y": padded(point[33:])}, ecKey},
		"Ed25519":                {"OKP", nil, edKey},
		"padded Ed25519":         {"OKP", members{"x": padded(edKey)}, edKey},

		"small modulus":       {"RSA", members{"n": raw(modulus(2047).Bytes())}, nil},
		"large modulus":       {"RSA", members{"n": raw(modulus(8193).Bytes())}, nil},
		"exponent 1":          {"RSA", members{"e": "AQ"}, nil},
		"even exponent":       {"RSA", members{"e": "BA"}, nil},
		"32-bit exponent":     {"RSA", members{"e": raw([]byte{0x80, 0, 0, 1})}, nil},
		"64-bit exponent":     {"RSA", members{"e": raw([]byte{0x80, 0, 0, 0, 0, 0, 0, 3})}, nil},
		"65-bit exponent":     {"RSA", members{"e": raw([]byte{1, 0, 0, 0, 0, 0, 1, 0, 1})}, nil},
		"for encryption":      {"RSA", members{"use": "enc"}, nil},
		"no operations":       {"RSA", members{"key_ops": []string{}}, nil},
		"another's algorithm": {"RSA", members{"alg": "HS256"}, nil},
		"shared secret":       {"RSA", members{"kty": "oct", "k": "AQAB"}, nil},
		"point off the curve": {"EC", members{"y": "AQ"}, nil},
		"huge coordinate":     {"EC", members{"x": raw(n)}, nil},
		"unknown curve":       {"EC", members{"crv": "secp256k1"}, nil},
		"key agreement":       {"OKP", members{"crv": "X25519"}, nil},
		"short Ed25519":       {"OKP", members{"x": raw(edKey[1:])}, nil},
	} {
		all := maps.Clone(valid[c.kind])
		maps.Copy(all, c.changes)
		text, err := json.Marshal(all)
		if err != nil {
			t.Fatal(err)
		}
		switch k, err := readKey(text); {
		case c.want == nil && err == nil:
			t.Errorf("%s: the key was accepted", name)
		case c.want != nil && (err != nil || !c.want.Equal(k.public)):
			t.Errorf("%s: got key %v, error %v", name, k.public, err)
		}
	}
}

// keyWithShortX returns a P-256 key whose x coordinate starts with a zero byte, and its uncompressed encoding.
func keyWithShortX(t *testing.T) (*ecdsa.PublicKey, []byte) {
	for d := int64(1); ; d++ {
		k, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), big.NewInt(d).FillBytes(make([]byte, 32)))
		if err != nil {
			t.Fatal(err)
		}
		if point, _ := k.PublicKey.Bytes(); point[1] == 0 {
			return &k.PublicKey, point
		}
	}
}
