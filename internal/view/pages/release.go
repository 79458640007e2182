package pages

import "context"

// releasePages is the number of pages that Release examines while a checkpoint waits.
const releasePages = 256

// Release calls punch for the ranges of the database that contain only zeros, unless an earlier call has covered them.
// It finds them by their checksums, and reads no other page. It does nothing until one page has been zeroed for each
// block of checksums, so its cost is proportional to that of the deletions.
func (l *Layer) Release(ctx context.Context, database File, punch func(offset, length int64) error) error {
	count, err := l.pageCount()
	l.mu.Lock()
	zeroed := l.header.Zeroed
	l.mu.Unlock()
	if err != nil || zeroed <= count/sumsPerBlock {
		return err
	}
	for from := int64(0); from < count; from += releasePages {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := l.releaseRange(database, from, min(from+releasePages, count), punch); err != nil {
			return err
		}
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	l.mu.Lock()
	l.header.Zeroed -= zeroed
	l.mu.Unlock()
	if l.unsynced { // the checkpoint saves the checksums when it is complete
		return nil
	}
	return l.sums.save(l.header)
}

func (l *Layer) releaseRange(database File, from, to int64, punch func(offset, length int64) error) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	for from < to {
		end, err := l.endOfZeros(database, from, to)
		if err == nil && end > from {
			err = punch(from*PageBytes, (end-from)*PageBytes)
		}
		for page := from; page < end && err == nil; page++ {
			l.dropPage(page) // it had only zeros, so it is not stale after a failure either
			err = l.sums.set(page, holeSum)
		}
		if err != nil {
			return err
		}
		from = end + 1
	}
	return nil
}

// endOfZeros returns the first page of a range that is not an allocated page of zeros, or the end of the range.
func (l *Layer) endOfZeros(database File, from, to int64) (int64, error) {
	data := l.buffer[:]
	for page := from; page < to; page++ {
		if sum, err := l.sums.get(page); err != nil || sum != zeroSum {
			return page, err
		}
		if _, err := l.readPage(database, data, page); err != nil || !isZero(data) { // checksums can collide
			return page, err
		}
	}
	return to, nil
}
