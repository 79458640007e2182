package oidc

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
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

// webKey is a JSON Web Key (RFC 7517).
type webKey struct {
	Type       string   `json:"kty"`
	ID         string   `json:"kid"`
	Use        string   `json:"use"`
	Operations []string `json:"key_ops"`
	Algorithm  string   `json:"alg"`
	Curve      string   `json:"crv"`
	N, E, X, Y string
}

var errUnsupportedKey = errors.New("unsupported key type")

func readKey(text []byte) (k key, err error) {
	var w webKey
	if err := json.Unmarshal(text, &w); err != nil {
		return k, err
	}
	if w.Use != "" && w.Use != "sig" || w.Operations != nil && !slices.Contains(w.Operations, "verify") {
		return k, errUnsupportedKey
	}
	k.id = w.ID
	switch w.Type {
	case "RSA":
		k.algorithms = algorithms[:6]
		k.public, err = w.rsa()
	case "EC":
		k.public, k.algorithms, err = w.ecdsa()
	case "OKP":
		k.algorithms = []string{"EdDSA"}
		k.public, err = w.ed25519()
	default:
		err = errUnsupportedKey
	}
	if err == nil && w.Algorithm != "" {
		if !slices.Contains(k.algorithms, w.Algorithm) {
			return k, errUnsupportedKey
		}
		k.algorithms = []string{w.Algorithm}
	}
	return k, err
}

// RSA keys outside these bounds are too weak or too slow.
const minRSABits, maxRSABits = 2048, 8192

func (w *webKey) rsa() (crypto.PublicKey, error) {
	n, errN := decodeParam(w.N)
	e, errE := decodeParam(w.E)
	if err := errors.Join(errN, errE); err != nil {
		return nil, err
	}
	modulus, exponent := new(big.Int).SetBytes(n), new(big.Int).SetBytes(e)
	if bits := modulus.BitLen(); bits < minRSABits || bits > maxRSABits || exponent.BitLen() > 31 || exponent.Int64() < 3 || exponent.Bit(0) == 0 {
		return nil, errUnsupportedKey
	}
	return &rsa.PublicKey{N: modulus, E: int(exponent.Int64())}, nil
}

func (w *webKey) ecdsa() (crypto.PublicKey, []string, error) {
	curves := map[string]struct {
		curve     elliptic.Curve
		algorithm string
	}{"P-256": {elliptic.P256(), "ES256"}, "P-384": {elliptic.P384(), "ES384"}, "P-521": {elliptic.P521(), "ES512"}}
	c, known := curves[w.Curve]
	if !known {
		return nil, nil, errUnsupportedKey
	}
	x, errX := decodeParam(w.X)
	y, errY := decodeParam(w.Y)
	if err := errors.Join(errX, errY); err != nil {
		return nil, nil, err
	}
	size := (c.curve.Params().BitSize + 7) / 8
	if len(x) > size || len(y) > size {
		return nil, nil, errUnsupportedKey
	}
	point := make([]byte, 1+2*size)
	point[0] = 4 // uncompressed
	copy(point[1+size-len(x):], x)
	copy(point[1+2*size-len(y):], y)
	public, err := ecdsa.ParseUncompressedPublicKey(c.curve, point) // also checks that the point is on the curve
	return public, []string{c.algorithm}, err
}

func (w *webKey) ed25519() (crypto.PublicKey, error) {
	x, err := decodeParam(w.X)
	if err != nil || w.Curve != "Ed25519" || len(x) != ed25519.PublicKeySize {
		return nil, errUnsupportedKey
	}
	return ed25519.PublicKey(x), nil
}

// decodeParam decodes a base64url key parameter (RFC 7518). It tolerates padding, which some providers add.
func decodeParam(text string) ([]byte, error) {
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil || len(b) == 0 {
		return nil, errUnsupportedKey
	}
	return b, nil
}
