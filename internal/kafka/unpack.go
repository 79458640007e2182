package kafka

import (
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/errs"
)

const (
	// mostUnpacked is how much of what a Reader has fetched is unpacked before it was taken; what is left is fetched again.
	mostUnpacked = 16 << 20
	// largestBatch bounds what producers have put into one batch, which can only be unpacked whole.
	largestBatch = 64 << 20
)

// TooLarge says that records cannot be read, since they are in a batch that unpacks to more than a Reader holds.
type TooLarge struct {
	Partition
	// From is the batch's first offset, To the first one behind it.
	From, To int64
}

func (l *TooLarge) Error() string {
	return fmt.Sprintf("topic %s, partition %d has a batch at offset %d that decompresses to more than %d MiB", l.Topic, l.Number, l.From, largestBatch>>20)
}

// unpacker unpacks batches as long as there is room: one that is compressed well is many times as large as what was fetched.
type unpacker struct {
	kgo.Decompressor

	mu   sync.Mutex // held for each batch, or the largest of several brokers would come together
	held int
	full bool // something was left packed
}

// errNoRoom ends the unpacking of what a partition has sent. The library then gives what it has, and fetches the rest again.
var errNoRoom = errors.New("the decompression buffer is full")

func newUnpacker() (*unpacker, error) {
	client, err := kgo.NewClient(kgo.MaxDecompressBatchBytes(largestBatch)) // it never connects
	if err != nil {
		return nil, err
	}
	defer client.Close()
	inner, is := client.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	if !is {
		return nil, errors.New("the Kafka client has no decompressor")
	}
	return &unpacker{Decompressor: inner}, nil
}

// Decompress implements kgo.Decompressor.
func (u *unpacker) Decompress(packed []byte, codec kgo.CompressionCodecType) (_ []byte, err error) {
	defer errs.Recover(&err) // the library calls this on its own goroutines
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.held >= mostUnpacked {
		u.full = true
		return nil, errNoRoom
	}
	out, err := u.Decompressor.Decompress(packed, codec)
	u.held += len(out)
	return out, err
}

// taken makes room. It reports whether too much was fetched before.
func (u *unpacker) taken() (full bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	full, u.held, u.full = u.full, 0, false
	return full
}
