// Package codec converts Chief of State messages to their stored form in Gesta and to JSON.
//
// # Stored form
//
// An event's type is the full name of its Protobuf message, and its data is the encoded message. A state is stored as a
// StateWrapper, as in Chief of State. The wrapper includes the metadata of the preceding event, because the handler of
// the next command receives both.
//
// # JSON
//
// [MarshalJSON] and [UnmarshalJSON] implement the encoding that Chief of State uses over HTTP, for both clients and
// handlers. It differs from the standard Protobuf JSON mapping.
//
// Members use the Protobuf field names, and empty fields are omitted. Bytes are base64-encoded, and so is an entire Any
// message. Timestamps are ISO 8601 in UTC, with 0, 3, 6 or 9 fractional digits.
package codec
