// Package wire is the hand-written codec for the messages on the hot paths of appends, commands and reads. It does not
// use the generated code, and allocates only for its results. It is intended for implementations of the protocol;
// applications use package client.
//
// Its output matches that of the generated code: fields in ascending order, with default values omitted. Like the
// generated code, it accepts fields in any order, keeps the last value of a duplicate field, and skips unknown fields
// unless [Options] says otherwise. It does not validate UTF-8. Tests compare both directions with the generated code.
// The package has no state; the server validates messages against its limits.
//
// Each message is described once, by a function that lists its fields in ascending order and serves for both encoding
// and decoding:
//
//	func Payload(c *Codec, p *handling.Payload) {
//		for c.Fields("payload") {
//			c.Name(1, &p.ContentType)
//			c.Name(2, &p.Type)
//			c.Data(3, &p.Data)
//		}
//	}
//
// When encoding, the loop runs once. When decoding, each call consumes the current field if its tag matches, and the
// loop repeats until the message is exhausted, which takes one pass if the fields are in order. A field that no call
// consumes is unknown. Field numbers must be below 16, so that a tag is one byte.
package wire
