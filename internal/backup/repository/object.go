package repository

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strconv"

	"github.com/klauspost/compress/zstd"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// frameBytes is the amount of content in one independent zstd frame.
	frameBytes = 1 << 20
	// partBytes is the amount of content in each part of an object but the last. It bounds the memory of a transfer.
	partBytes = 8 << 20
	// maxCodecs limits how many frames are compressed, and how many are decompressed, at the same time.
	maxCodecs = 4
)

// RateLimiter delays the transfer of the given number of bytes, or aborts it with an error. A nil RateLimiter never
// delays.
type RateLimiter = func(ctx context.Context, bytes int) error

func wait(ctx context.Context, limiter RateLimiter, bytes int) error {
	if err := ctx.Err(); err != nil || limiter == nil {
		return err
	}
	return limiter(ctx, bytes)
}

// Hash is a SHA-256 hash. Its text form is hexadecimal.
type Hash [sha256.Size]byte

// MarshalText implements encoding.TextMarshaler.
func (h Hash) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, h[:]), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (h *Hash) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(h)) {
		return errors.New("a SHA-256 hash must have 64 digits")
	}
	_, err := hex.Decode(h[:], text)
	return err
}

// newCodecs returns the compressor and decompressor of a repository. Neither starts goroutines.
func newCodecs() (*zstd.Encoder, *zstd.Decoder) {
	// The options are valid, so neither call fails.
	encoder, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(maxCodecs), zstd.WithWindowSize(frameBytes))
	decoder, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(maxCodecs), zstd.WithDecoderMaxWindow(frameBytes), zstd.WithDecoderMaxMemory(objects.MaxBytes))
	return encoder, decoder
}

// compress appends content to dst in independent frames.
func (r *Repository) compress(dst, content []byte) []byte {
	for frame := range slices.Chunk(content, frameBytes) {
		dst = r.encoder.EncodeAll(frame, dst)
	}
	return dst
}

// seal encrypts compressed content if the repository has a key.
func (r *Repository) seal(compressed []byte) ([]byte, error) {
	if r.identity == nil {
		return compressed, nil
	}
	return encrypt(r.identity.Recipient(), compressed)
}

// decode appends the content of a stored object to dst.
func (r *Repository) decode(dst, stored []byte) (content []byte, err error) {
	if r.identity != nil {
		if stored, err = decrypt(r.identity, stored); err != nil {
			return nil, err
		}
	}
	return r.decoder.DecodeAll(stored, dst)
}

// partKey returns the key of part i of the object with the given key.
func partKey(key string, i int) string {
	if i == 0 {
		return key
	}
	return key + "." + strconv.Itoa(i)
}

// partContent returns the size of the content of part i. Only an object with a single part may exceed partBytes.
func (o *Object) partContent(i int) int64 {
	if i < len(o.Parts)-1 {
		return partBytes
	}
	return o.Bytes - int64(i)*partBytes
}

// storedBytes returns the size of the object in the store.
func (o *Object) storedBytes() (total int64) {
	for _, p := range o.Parts {
		total += p.Size
	}
	return total
}

// upload stores size bytes from content under key, in parts of partSize bytes.
func (r *Repository) upload(ctx context.Context, key string, content io.Reader, size, partSize int64, limiter RateLimiter) (Object, error) {
	o := Object{Key: key, Bytes: size, Uploaded: r.now()}
	frame := make([]byte, min(size, frameBytes))
	var compressed []byte
	for left := size; left > 0 || len(o.Parts) == 0; {
		compressed = compressed[:0]
		for end := max(left-partSize, 0); left > end; {
			frame = frame[:min(left, frameBytes)]
			if err := wait(ctx, limiter, len(frame)); err != nil {
				return Object{}, err
			}
			if _, err := io.ReadFull(content, frame); err != nil {
				return Object{}, errs.New(errs.Unavailable, "failed to read the content of %s: %w", key, err)
			}
			compressed = r.compress(compressed, frame)
			left -= int64(len(frame))
		}
		stored, err := r.seal(compressed)
		if err == nil {
			err = r.CheckPresent(ctx)
		}
		if err == nil {
			err = r.store.Put(ctx, partKey(key, len(o.Parts)), stored)
		}
		if err != nil {
			return Object{}, err
		}
		o.Parts = append(o.Parts, Part{Size: int64(len(stored)), SHA256: sha256.Sum256(stored)})
	}
	return o, nil
}

// readPart verifies part i of an object and returns its content. It reuses buf if that is large enough.
func (r *Repository) readPart(ctx context.Context, o *Object, i int, buf []byte) ([]byte, error) {
	key := partKey(o.Key, i)
	stored, err := r.get(ctx, key)
	if err == nil && sha256.Sum256(stored) != o.Parts[i].SHA256 { // the fault may lie in the transfer
		if stored, err = r.get(ctx, key); err == nil && sha256.Sum256(stored) != o.Parts[i].SHA256 {
			err = errDamaged(key, "is corrupt: its SHA-256 does not match")
		}
	}
	if err == nil {
		buf, err = r.decode(slices.Grow(buf[:0], int(min(o.partContent(i), partBytes))), stored)
		if err != nil || int64(len(buf)) != o.partContent(i) {
			err = errDamaged(key, "cannot be decoded")
		}
	}
	if errs.CodeOf(err) == errs.Corrupt {
		return nil, errs.As(err).With("object", o.Key)
	}
	return buf, err
}

// get reads an object that must exist.
func (r *Repository) get(ctx context.Context, key string) ([]byte, error) {
	stored, err := r.store.Get(ctx, key)
	if errs.CodeOf(err) == errs.NotFound {
		return nil, errDamaged(key, "is missing")
	}
	return stored, err
}

// Read passes an object's content from an offset on to onChunk, in order and in pieces that are valid during the call.
// Each piece has been verified. If a part is missing or corrupt, the error is errs.Corrupt; see DamagedKey.
func (r *Repository) Read(ctx context.Context, o Object, from int64, onChunk func([]byte) error) (err error) {
	var content []byte
	for i := range o.Parts {
		start := int64(i) * partBytes
		if from > 0 && from >= start+o.partContent(i) {
			continue
		}
		if content, err = r.readPart(ctx, &o, i, content); err != nil {
			return err
		}
		if err := onChunk(content[max(from-start, 0):]); err != nil {
			return err
		}
	}
	return nil
}

// ReadAll returns an object's content. Errors are as for Read.
func (r *Repository) ReadAll(ctx context.Context, o Object) (content []byte, err error) {
	if len(o.Parts) == 1 {
		return r.readPart(ctx, &o, 0, nil)
	}
	err = r.Read(ctx, o, 0, func(data []byte) error {
		content = append(content, data...)
		return nil
	})
	return content, err
}

// encodeDocument returns the stored form of a JSON document, and the hash of the JSON.
func (r *Repository) encodeDocument(document any) ([]byte, Hash, error) {
	text, err := json.Marshal(document)
	if err != nil {
		return nil, Hash{}, err
	}
	stored, err := r.seal(r.compress(nil, text))
	return stored, sha256.Sum256(text), err
}

// putDocument creates or replaces an object with a JSON document.
func (r *Repository) putDocument(ctx context.Context, key string, document any) error {
	stored, _, err := r.encodeDocument(document)
	if err == nil {
		err = r.CheckPresent(ctx)
	}
	if err != nil {
		return err
	}
	return r.store.Put(ctx, key, stored)
}

// readDocument reads what encodeDocument returned, and returns the hash of the JSON.
func (r *Repository) readDocument(ctx context.Context, key string, document any) (Hash, error) {
	stored, err := r.get(ctx, key)
	if err != nil {
		return Hash{}, err
	}
	return r.decodeDocument(key, stored, document)
}

func (r *Repository) decodeDocument(key string, stored []byte, document any) (Hash, error) {
	text, err := r.decode(nil, stored)
	if err == nil {
		err = json.Unmarshal(text, document)
	}
	if err != nil {
		return Hash{}, errDamaged(key, "is corrupt: %v", err)
	}
	return sha256.Sum256(text), nil
}
