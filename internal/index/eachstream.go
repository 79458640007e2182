package index

// EachStream calls f with every stream of an ingested segment and its head in that segment, until f returns false. The
// arguments are valid during the call.
func (ix *Index) EachStream(segment uint64, f func(topic, key []byte, head Head) bool) error {
	return ix.eachStreamWithPrefix(segment, appendKey(nil, segment, kindStream), f)
}

// EachStreamOf is like EachStream, but reads only the streams of one topic.
func (ix *Index) EachStreamOf(segment uint64, topic []byte, f func(topic, key []byte, head Head) bool) error {
	return ix.eachStreamWithPrefix(segment, appendStreamKey(nil, segment, topic, nil), f)
}

func (ix *Index) eachStreamWithPrefix(segment uint64, prefix []byte, f func(topic, key []byte, head Head) bool) error {
	s := ix.sealed(segment)
	if s == nil {
		return nil
	}
	c, err := ix.cursor()
	if err != nil {
		return err
	}
	defer c.release()
	return c.eachStreamWithPrefix(s, prefix, f)
}

// EachTopic calls f with every topic of an ingested segment and its number of events there.
func (ix *Index) EachTopic(segment uint64, f func(topic []byte, events uint64)) error {
	s := ix.sealed(segment)
	if s == nil {
		return nil
	}
	c, err := ix.cursor()
	if err != nil {
		return err
	}
	defer c.release()
	return c.eachTopic(s, f)
}
