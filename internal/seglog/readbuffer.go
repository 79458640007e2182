package seglog

import "slices"

// readBuffer holds the most recently read part of a file.
type readBuffer struct {
	file    *file
	pos     int64
	buf     []byte
	storage []byte // backing storage for buf
}

// cached returns the n bytes at pos if they are in the read buffer.
func (w *readBuffer) cached(f *file, pos int64, n int) ([]byte, bool) {
	if w.file != f || pos < w.pos || pos+int64(n) > w.pos+int64(len(w.buf)) {
		return nil, false
	}
	at := pos - w.pos
	return w.buf[at : at+int64(n) : at+int64(n)], true
}

// load reads n bytes at pos into the read buffer, or fewer at the end of the file. After an error, the buffer holds
// the bytes that were readable.
func (w *readBuffer) load(f *file, pos int64, n int) error {
	if cap(w.storage) < n {
		w.storage = slices.Grow([]byte(nil), n) // rounds up, so that a slightly larger record fits too
	}
	b, err := f.read(w.storage[:n], pos)
	w.file, w.pos, w.buf = f, pos, b
	return err
}

// get returns n bytes at pos, or fewer at the end of the file. On a miss it reads up to ahead bytes, but not beyond
// end.
func (w *readBuffer) get(f *file, pos int64, n int, ahead, end int64) ([]byte, error) {
	if b, ok := w.cached(f, pos, n); ok {
		return b, nil
	}
	if err := w.load(f, pos, max(n, int(min(ahead, end-pos)))); err != nil && len(w.buf) < n {
		return nil, err
	}
	return w.buf[:min(n, len(w.buf)):min(n, len(w.buf))], nil
}
