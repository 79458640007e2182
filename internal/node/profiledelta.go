package node

import (
	"bytes"
	"time"

	"github.com/google/pprof/profile"
)

// profileDelta returns the difference between two encoded profiles that were taken the given time apart.
func profileDelta(before, after []byte, elapsed time.Duration) ([]byte, error) {
	earlier, err := profile.ParseData(before)
	if err != nil {
		return nil, err
	}
	later, err := profile.ParseData(after)
	if err != nil {
		return nil, err
	}
	earlier.Scale(-1)
	delta, err := profile.Merge([]*profile.Profile{earlier, later})
	if err != nil {
		return nil, err
	}
	delta.TimeNanos, delta.DurationNanos = later.TimeNanos, elapsed.Nanoseconds()
	var out bytes.Buffer
	err = delta.Write(&out)
	return out.Bytes(), err
}
