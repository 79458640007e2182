package kafka

import (
	"errors"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/subscription"
)

// errorClass is the classification of a Kafka error code, with a hint for the operator.
type errorClass struct {
	fault subscription.Fault
	hint  string
}

const (
	hintCompression = "the brokers may not support this compression codec; try to.kafka.compression: none"
	hintTopic       = "the topic does not exist or was deleted"
	hintPermissions = "the Kafka user needs Write and Describe on the topic, Read on the checkpoint topic, and Write on the transactional ID prefix gesta-"
)

// errorClasses lists the codes that are permanent or have a known cause. All others are treated as FaultSink.
var errorClasses = map[int16]errorClass{
	kerr.MessageTooLarge.Code:    {subscription.FaultSize, "the record exceeds the topic's max.message.bytes"},
	kerr.RecordListTooLarge.Code: {subscription.FaultSize, "the batch exceeds the topic's segment size"},
	kerr.InvalidRecord.Code:      {subscription.FaultEvent, "a compacted topic requires a record key"},
	kerr.CorruptMessage.Code:     {subscription.FaultEvent, "a compacted topic requires a record key"},

	kerr.InvalidTimestamp.Code:            {subscription.FaultSink, "check the clocks of this node and the brokers"},
	kerr.UnsupportedForMessageFormat.Code: {subscription.FaultSink, hintCompression},
	kerr.UnsupportedCompressionType.Code:  {subscription.FaultSink, hintCompression},
	kerr.UnknownTopicOrPartition.Code:     {subscription.FaultSink, hintTopic},
	kerr.UnknownTopicID.Code:              {subscription.FaultSink, hintTopic},

	kerr.TopicAuthorizationFailed.Code:           {subscription.FaultSink, hintPermissions},
	kerr.TransactionalIDAuthorizationFailed.Code: {subscription.FaultSink, hintPermissions},
	kerr.ClusterAuthorizationFailed.Code:         {subscription.FaultSink, hintPermissions},
}

// failure classifies an error by its Kafka error code, never by its text.
func (c *baseSink) failure(err error) error {
	if subscription.IsClassified(err) {
		return err
	}
	f := &subscription.Failure{Fault: subscription.FaultSink, Message: err.Error()}
	f.LoginRejected = kafka.IsLoginRejected(err)
	var kafkaErr *kerr.Error
	if errors.As(err, &kafkaErr) {
		f.Code = strconv.Itoa(int(kafkaErr.Code))
		if class, is := errorClasses[kafkaErr.Code]; is {
			f.Fault = class.fault
			f.Message += "; " + class.hint
		}
		if kafkaErr.Code == kerr.InvalidTimestamp.Code && c.builder.timestamp != nil {
			f.Fault = subscription.FaultEvent
		}
	}
	f.Message = c.secrets.Redact(f.Message)
	return f
}

// topicFaults classifies the errors that can be specific to one topic, for a sink that computes topic names.
var topicFaults = map[int16]subscription.Fault{
	kerr.InvalidTopicException.Code:    subscription.FaultEvent, // for example, a.b collides with an existing a_b
	kerr.TopicAuthorizationFailed.Code: subscription.FaultUnknown,
	kerr.PolicyViolation.Code:          subscription.FaultUnknown,
}

// deliveryFailure is like failure, for an attempt to write events. An error for a topic whose name came from an event
// blocks only that event's stream.
func (c *baseSink) deliveryFailure(err error) error {
	failed := c.failure(err)
	var kafkaErr *kerr.Error
	var f *subscription.Failure
	if c.topics.computed && errors.As(err, &kafkaErr) && errors.As(failed, &f) {
		if fault, is := topicFaults[kafkaErr.Code]; is {
			f.Fault = fault
		}
	}
	return failed
}

// isFenced reports whether another producer has taken the transactional ID, or the brokers have aborted the
// transaction. The two cases are indistinguishable.
func isFenced(err error) bool {
	return slices.ContainsFunc([]*kerr.Error{
		kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidProducerIDMapping, kerr.InvalidTxnState, kerr.UnknownProducerID, kerr.TransactionAbortable,
	}, func(one *kerr.Error) bool { return errors.Is(err, one) })
}
