package retention

import (
	"github.com/gesta-db/gesta/internal/base/notice"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// SinkWarnings returns a warning for each sink in which a topic's tombstones can delete the rows of other streams.
func (s *Erasures) SinkWarnings(topic string) []notice.Notice {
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
