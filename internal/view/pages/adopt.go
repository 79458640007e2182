package pages

// Pending returns the number of pages that an earlier release has written, and that Adopt has yet to process.
func (l *Layer) Pending() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.header.PendingTo - l.header.PendingFrom
}

// Adopt clears up to limit pending pages, computes their checksums, and saves its progress. It must not be called
// concurrently with itself. It writes in place, which a crash cannot harm because SQLite ignores the changed bytes.
func (l *Layer) Adopt(database File, limit int64) error {
	l.mu.Lock()
	from := l.header.PendingFrom
	to := min(from+limit, l.header.PendingTo)
	l.mu.Unlock()
	for page := from; page < to; page++ {
		if err := l.adoptPage(database, page); err != nil {
			return err
		}
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	if err := l.sync(database); err != nil {
		return err
	}
	h := l.header
	h.PendingFrom = to
	if err := l.sums.saveHeader(h); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.header = h
	return nil
}

func (l *Layer) adoptPage(database File, page int64) error {
	if page == lockPage {
		return nil
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	data := l.buffer[:]
	if _, err := l.readPage(database, data, page); err != nil {
		return err
	}
	if isZero(unallocated(data)) {
		return l.record(data, page)
	}
	return l.writeCleared(database, data, page)
}
