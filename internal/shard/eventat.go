package shard

import "bytes"

// EventAt returns a copy of the encoded gesta.v1.RecordedEvent at an offset that this replica has applied. It returns
// nil if the event has been removed.
func (s *store) EventAt(offset uint64) ([]byte, error) {
	if err := s.acquire(); err != nil {
		return nil, err
	}
	defer s.release()
	if s.removed.load().isRemoved(offset) {
		return nil, nil
	}
	loc, err := s.ix.Locate(offset)
	var recorded []byte
	if err == nil {
		if data, ok := s.tail.entry(loc.Entry); ok {
			return bytes.Clone(recordAt(data, loc)), nil
		}
		_, recorded, err = s.disk.Log.ReadRecord(loc.Entry, loc.Off, loc.Size, nil)
	}
	if isRemovedError(err) {
		return nil, nil
	}
	return recorded, s.reportCorruption(err)
}
