package resource

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// KafkaFrom is the starting point of a Kafka source. The zero value is the start of the topic.
type KafkaFrom struct {
	// End skips the existing records.
	End bool
	// Time is the timestamp of the first record to read. Ago specifies it relative to when the source starts.
	Time time.Time
	Ago  time.Duration
	// Offsets holds the starting offsets by partition. Other partitions are read from the start.
	Offsets map[int32]int64
}

var errKafkaFrom = errors.New("expected start, end, time:2006-01-02T15:04:05Z, time:2006-01-02, -2h, or a starting offset for each partition, " +
	"such as 0:1200,1:990")

// ParseKafkaFrom parses the `from` field of a Kafka source.
func ParseKafkaFrom(text string) (f KafkaFrom, err error) {
	if text != "" && text[0] >= '0' && text[0] <= '9' {
		f.Offsets, err = parseOffsets(text)
		return f, err
	}
	switch p, err := event.ParsePoint(text, false); {
	case err != nil:
		return f, errKafkaFrom
	case p.Kind == event.Start:
	case p.Kind == event.End:
		f.End = true
	case p.Kind == event.AtTime:
		f.Time = p.Time
	case p.Kind == event.Ago:
		f.Ago = p.Ago
	default:
		return f, errKafkaFrom
	}
	return f, nil
}

// parseOffsets parses a list of partition:offset pairs, such as 0:1200,1:990.
func parseOffsets(text string) (map[int32]int64, error) {
	all := map[int32]int64{}
	for one := range strings.SplitSeq(text, ",") {
		partition, offset, _ := strings.Cut(strings.TrimSpace(one), ":")
		p, err := strconv.ParseInt(partition, 10, 32)
		if err != nil || p < 0 {
			return nil, errKafkaFrom
		}
		at, err := strconv.ParseInt(offset, 10, 64)
		if err != nil || at < 0 {
			return nil, errKafkaFrom
		}
		if _, duplicate := all[int32(p)]; duplicate {
			return nil, fmt.Errorf("partition %d has two offsets", p)
		}
		all[int32(p)] = at
	}
	return all, nil
}

func (k *KafkaSource) check(s *Source, report reportFunc) {
	k.KafkaCluster.check("kafka.", report)
	checkKafkaTopic(report, "kafka.topic", k.Topic)
	if k.DecodeKeys && k.SchemaRegistry == nil {
		report("kafka.decode_keys", "requires schema_registry")
	}
	if _, err := ParseKafkaFrom(s.From); err != nil {
		report("from", "is %.60q: %s", s.From, err)
	}
}
