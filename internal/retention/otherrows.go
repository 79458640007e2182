package retention

import gestav1 "github.com/gesta-db/gesta/api/gesta/v1"

// WarnOtherRows is the code of the warning about a sink in which a tombstone can delete the rows of other streams.
const WarnOtherRows = "sink_deletes_other_rows"

// SinkWarnings returns a warning for each sink in which a topic's tombstones can delete the rows of other streams.
func (s *Erasures) SinkWarnings(topic string) []Warning {
	if s.o.SinkWarnings == nil {
		return nil
	}
	return s.o.SinkWarnings(topic)
}

// warnOfOtherRows adds a topic's SinkWarnings to the receipts of whole streams.
func (s *Erasures) warnOfOtherRows(topic string, receipts ...*gestav1.Erasure) {
	warnings := s.SinkWarnings(topic)
	for _, e := range receipts {
		if e.GetEventId() == "" {
			addWarnings(e, warnings...)
		}
	}
}
