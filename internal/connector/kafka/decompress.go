package kafka

import (
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// maxDecompressedBytes limits the decompressed data that a Reader has not consumed yet. Any remainder is fetched
	// again.
	maxDecompressedBytes = 16 << 20
	// maxBatchBytes limits the decompressed size of one batch, which can only be decompressed as a whole.
	maxBatchBytes = 64 << 20
)

// BatchTooLargeError is the error for a batch whose decompressed size exceeds a Reader's limit.
type BatchTooLargeError struct {
	Partition
	// From is the batch's first offset, and To is the offset after it.
	From, To int64
}

func (l *BatchTooLargeError) Error() string {
	return fmt.Sprintf("topic %s, partition %d has a batch at offset %d that decompresses to more than %d MiB", l.Topic, l.Number, l.From, maxBatchBytes>>20)
}

// boundedDecompressor decompresses batches up to a memory limit, because a batch can be many times larger than its
// compressed form.
type boundedDecompressor struct {
	kgo.Decompressor

	mu   sync.Mutex // held per batch, so that large batches do not expand concurrently
	used int
	full bool // a batch was left compressed
}

// errBufferFull stops decompressing a partition's response. The library returns the records so far and fetches the rest
// again.
var errBufferFull = errors.New("the decompression buffer is full")

func newBoundedDecompressor() (*boundedDecompressor, error) {
	client, err := kgo.NewClient(kgo.MaxDecompressBatchBytes(maxBatchBytes)) // it never connects
	if err != nil {
		return nil, err
	}
	defer client.Close()
	inner, is := client.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	if !is {
		return nil, errors.New("the Kafka client has no decompressor")
	}
	return &boundedDecompressor{Decompressor: inner}, nil
}

// Decompress implements kgo.Decompressor.
func (u *boundedDecompressor) Decompress(packed []byte, codec kgo.CompressionCodecType) (_ []byte, err error) {
	defer errs.Recover(&err) // the library calls this on its own goroutines
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.used >= maxDecompressedBytes {
		u.full = true
		return nil, errBufferFull
	}
	out, err := u.Decompressor.Decompress(packed, codec)
	u.used += len(out)
	return out, err
}

// reset releases the memory budget and reports whether it had been exhausted.
func (u *boundedDecompressor) reset() (full bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	full, u.used, u.full = u.full, 0, false
	return full
}
