// The entry point gestadb/protobuf. It is separate because its types refer to @bufbuild/protobuf.

import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { invalid, messageOf } from "./errors.js";
import { ProtoCodec, PROTOBUF_VENDOR } from "./proto-codec.js";

/** Returns the schema of a command, an event, a reply or a state that is stored as a Protobuf message. */
export function protobuf<Desc extends DescMessage>(message: Desc): StandardSchemaV1<MessageInitShape<Desc>, MessageShape<Desc>> {
  if ((message as Partial<DescMessage> | undefined)?.kind !== "message") {
    throw invalid("message", "must be a schema that protoc-gen-es 2 has generated, such as OrderSchema");
  }
  const codec = new ProtoCodec(message);
  const validate = (value: unknown) => {
    try {
      return { value: codec.roundTrip(value, "value").decoded as MessageShape<Desc> };
    } catch (error) {
      return { issues: [{ message: messageOf(error) }] };
    }
  };
  const schema = { "~standard": { version: 1 as const, vendor: PROTOBUF_VENDOR, validate }, codec };
  return schema;
}
