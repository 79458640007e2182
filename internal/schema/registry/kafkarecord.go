package registry

import (
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/schema/framing"
)

// typeKafkaRecord is the type of the events that a Kafka source creates from records without CloudEvents attributes.
const typeKafkaRecord = "KafkaRecord"

// payloadFor returns the content type and data with which an event is read against a form. It changes only Kafka
// records, whose format is not the appender's choice: they usually have no content type, may be in Confluent's wire
// format, and are JSON if the source has decoded them through an external registry.
func payloadFor(f Form, typ []byte, contentType string, data []byte) (string, []byte) {
	if string(typ) != typeKafkaRecord {
		return contentType, data
	}
	_, payload, framed := framing.Split(data)
	switch f := f.(type) {
	case jsonForm:
		if framed && (contentType == jsondata.TypeBytes || jsondata.IsType(contentType)) {
			return typeJSON, payload
		}
	case messageForm:
		switch {
		case contentType != jsondata.TypeBytes && !isProtobuf(contentType):
			if isObject(contentType, data) {
				if message, wrong := f.FromJSON(data); wrong == nil {
					return typeProtobuf, message
				}
			}
		case !framed: // no Protobuf message starts with a zero byte
			return typeProtobuf, data
		default:
			if _, message, ok := framing.SplitIndexes(payload); ok {
				return typeProtobuf, message
			}
		}
	}
	return contentType, data
}
