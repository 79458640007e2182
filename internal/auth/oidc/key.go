package oidc

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/MicahParks/jwkset"
)

// key is a public key and the only algorithms with which it may be used.
type key struct {
	id         string
	algorithms []string
	public     crypto.PublicKey
}

// maxKeys limits the keys of one issuer.
const maxKeys = 100

// readKeys parses a JSON Web Key Set. It skips and counts keys that are unsupported or not meant for signatures.
func readKeys(set []byte) (all []key, skipped int, err error) {
	var doc struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(set, &doc); err != nil {
		return nil, 0, fmt.Errorf("invalid JSON Web Key Set: %w", err)
	}
	for _, one := range doc.Keys {
		k, err := readKey(one)
		if err != nil || len(all) == maxKeys {
			skipped++
			continue
		}
		all = append(all, k)
	}
	if len(all) == 0 {
		return nil, skipped, fmt.Errorf("no usable signing key found (%d keys skipped)", skipped)
	}
	return all, skipped, nil
}

// webKey holds the members of a JSON Web Key (RFC 7517) that are needed to verify signatures. The others, such as a
// certificate chain, are not decoded, so that an error in them does not make the key unusable.
type webKey struct {
	Type       jwkset.Kty `json:"kty"`
	ID         string     `json:"kid"`
	Use        string     `json:"use"`
	Operations []string   `json:"key_ops"`
	Algorithm  string     `json:"alg"`
	Curve      jwkset.Crv `json:"crv"`
	N, E, X, Y string
}

var errUnsupportedKey = errors.New("unsupported key type")

// readKey parses one JSON Web Key. It fails unless the key is suitable for verifying signatures.
func readKey(text []byte) (key, error) {
	var w webKey
	if err := json.Unmarshal(text, &w); err != nil {
		return key{}, err
	}
	if w.Use != "" && w.Use != "sig" || w.Operations != nil && !slices.Contains(w.Operations, "verify") {
		return key{}, errUnsupportedKey
	}
	parsed, err := jwkset.NewJWKFromMarshal(jwkset.JWKMarshal{KTY: w.Type, CRV: w.Curve, N: w.N, E: w.E, X: w.X, Y: w.Y},
		jwkset.JWKReadOptions{})
	if err != nil {
		return key{}, err
	}
	allowed := algorithmsFor(parsed.Key())
	w.Algorithm = canonicalAlgorithm(w.Algorithm)
	if slices.Contains(allowed, w.Algorithm) {
		allowed = []string{w.Algorithm}
	} else if w.Algorithm != "" || allowed == nil {
		return key{}, errUnsupportedKey
	}
	return key{id: w.ID, algorithms: allowed, public: parsed.Key()}, nil
}

// RSA keys outside these bounds are too weak or too slow.
const minRSABits, maxRSABits = 2048, 8192

// algorithmsFor returns the signature algorithms that a public key may verify, or nil if it is unsafe or unsupported.
func algorithmsFor(public crypto.PublicKey) []string {
	switch k := public.(type) {
	case *rsa.PublicKey:
		if bits := k.N.BitLen(); bits >= minRSABits && bits <= maxRSABits && k.E >= 3 && k.E <= math.MaxInt32 && k.E%2 == 1 {
			return algorithms[:6]
		}
	case *ecdsa.PublicKey:
		return map[string][]string{"P-256": {"ES256"}, "P-384": {"ES384"}, "P-521": {"ES512"}}[k.Params().Name]
	case ed25519.PublicKey:
		return []string{"EdDSA"}
	}
	return nil
}
