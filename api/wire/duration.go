package wire

import "time"

// maxDuration is the value to which longer durations are clamped when decoding.
const maxDuration = 1 << 32 * time.Second

// Duration encodes or decodes a google.protobuf.Duration. A negative or invalid one decodes as -1.
func Duration(c *Codec, d *time.Duration) {
	var seconds, nanos int64
	if c.writing {
		seconds, nanos = int64(*d/time.Second), int64(*d%time.Second)
	}
	for c.Fields("duration") {
		Number(c, 1, &seconds)
		Number(c, 2, &nanos)
	}
	switch {
	case c.writing:
	case seconds < 0 || nanos < 0 || nanos >= int64(time.Second):
		*d = -1
	default:
		*d = min(time.Duration(min(seconds, int64(maxDuration/time.Second)))*time.Second+time.Duration(nanos), maxDuration)
	}
}

// Duration encodes or decodes a google.protobuf.Duration field.
func (c *Codec) Duration(number uint32, d *time.Duration) {
	if c.Open(number, true) {
		Duration(c, d)
		c.Close()
	}
}
