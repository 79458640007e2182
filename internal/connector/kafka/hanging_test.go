package kafka

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// stableOffsetClient reports one last stable offset for partition 0 of topic t, which ends at offset 10.
type stableOffsetClient struct {
	Client
	result   kmsg.ListOffsetsResponseTopicPartition
	requests int
}

func (c *stableOffsetClient) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if _, is := req.(*kmsg.MetadataRequest); is {
		topic := kmsg.MetadataResponseTopic{Partitions: make([]kmsg.MetadataResponseTopicPartition, 1)}
		if c.result.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			topic = kmsg.MetadataResponseTopic{ErrorCode: c.result.ErrorCode}
		}
		return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{topic}}, nil
	}
	result := c.result
	if req.(*kmsg.ListOffsetsRequest).IsolationLevel == readCommitted {
		c.requests++
	} else {
		result.Offset = 10
	}
	topic := kmsg.ListOffsetsResponseTopic{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{result}}
	return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{topic}}, nil
}

func TestHanging(t *testing.T) {
	type result = kmsg.ListOffsetsResponseTopicPartition
	for name, c := range map[string]struct {
		age      time.Duration
		result   result
		hanging  bool
		requests int // in two calls
	}{
		"the marker is missing":           {markerTimeout, result{Offset: 7}, true, 2},
		"the marker is written":           {markerTimeout, result{Offset: 10}, false, 1},
		"the marker is not due":           {-time.Hour, result{Offset: 7}, false, 0},
		"the topic is deleted":            {markerTimeout, result{ErrorCode: kerr.UnknownTopicOrPartition.Code}, false, 1},
		"an earlier transaction is open":  {markerTimeout, result{Offset: 3}, false, 2},
		"the partition has no leader yet": {markerTimeout, result{Offset: 7, ErrorCode: kerr.LeaderNotAvailable.Code}, false, 2},
	} {
		t.Run(name, func(t *testing.T) {
			client := &stableOffsetClient{result: c.result}
			p := &Producer{client: client, unconfirmed: &unconfirmed{}}
			written := kgo.ProduceResults{
				{Record: &kgo.Record{Topic: "t", Offset: 7}}, {Record: &kgo.Record{Topic: "t", Offset: 8}},
			}
			p.unconfirmed.add(&transaction{committed: true, endedAt: time.Now().Add(-c.age)}, written)
			for range 2 {
				if got := p.Hanging(t.Context()); got != c.hanging {
					t.Errorf("Hanging returned %t, want %t", got, c.hanging)
				}
			}
			if client.requests != c.requests {
				t.Errorf("%d requests were sent, want %d", client.requests, c.requests)
			}
		})
	}
}

// An abort cannot discard a commit that was deleted with its topic.
func TestAbortAfterRecreatedTopic(t *testing.T) {
	for start, overridden := range map[int64]bool{9: true, 10: false, 11: false} {
		client := &stableOffsetClient{result: kmsg.ListOffsetsResponseTopicPartition{Offset: 3}}
		p := &Producer{client: client, unconfirmed: &unconfirmed{}}
		p.unconfirmed.adopt(markerPlan{committed: true, unrecorded: map[Partition]int64{{Topic: "t"}: start}})
		committed, aborted := &transaction{}, &transaction{}
		p.unconfirmed.add(committed, kgo.ProduceResults{{Record: &kgo.Record{Topic: "t", Offset: start}}})
		p.unconfirmed.end(committed, true)
		if err := p.awaitMarkers(nil); err != nil {
			t.Fatal(err)
		}
		p.unconfirmed.add(aborted, kgo.ProduceResults{{Record: &kgo.Record{Topic: "t"}, Err: kerr.UnknownTopicID}})
		p.unconfirmed.end(aborted, false)
		if got := p.unconfirmed.isOverridden(); got != overridden {
			t.Errorf("the commit at offset %d of 10 is reported: %t, want %t", start, got, overridden)
		}
	}
}
