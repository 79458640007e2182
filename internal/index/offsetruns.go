package index

import "encoding/binary"

// runsPerKey is the number of runs of a topic or term under one key.
const runsPerKey = 256

// run is a range of n consecutive offsets.
type run struct{ first, n uint64 }

// events returns the total number of offsets in the runs.
func events(runs []run) (n uint64) {
	for _, r := range runs {
		n += r.n
	}
	return n
}

// appendRuns encodes some runs of a list. The first offset is part of the key. before is the number of events in
// earlier runs.
func appendRuns(dst []byte, before uint64, runs []run) []byte {
	dst = binary.AppendUvarint(dst, before)
	for i, r := range runs {
		if i > 0 {
			dst = binary.AppendUvarint(dst, r.first-runs[i-1].first-runs[i-1].n)
		}
		dst = binary.AppendUvarint(dst, r.n)
	}
	return dst
}

// readRuns decodes the output of appendRuns into dst, which must be empty. first is the offset from the key.
func readRuns(dst []run, first uint64, value []byte) ([]run, error) {
	in := decoder{b: value}
	in.uvarint()
	for len(in.b) > 0 {
		if len(dst) > 0 {
			first += in.uvarint()
		}
		n := in.uvarint()
		if in.malformed || n == 0 {
			return dst, errMalformed
		}
		dst = append(dst, run{first, n})
		first += n
	}
	if len(dst) == 0 {
		return dst, errMalformed
	}
	return dst, nil
}

// extend adds an offset to the last run or starts a new one.
func extend(runs []run, offset uint64) []run {
	if n := len(runs); n > 0 && runs[n-1].first+runs[n-1].n == offset {
		runs[n-1].n++
		return runs
	}
	return append(runs, run{offset, 1})
}
