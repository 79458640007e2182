// Encodes an application's Protobuf messages, in the same way as the Go client.

import {
  create,
  createRegistry,
  type DescFile,
  type DescMessage,
  fromBinary,
  fromJsonString,
  isMessage,
  type Message,
  toBinary,
} from "@bufbuild/protobuf";
import { FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { differences, isObject, isPlain, type Path } from "./compare.js";
import { invalid, messageOf } from "./errors.js";

export const PROTOBUF_TYPE = "application/protobuf";
export const PROTOBUF_VENDOR = "gestadb/protobuf";

/** Returns the codec of a schema that `protobuf` has created, in any copy of this package. */
export function protoOf(schema: StandardSchemaV1 | undefined): ProtoCodec | undefined {
  return schema?.["~standard"].vendor === PROTOBUF_VENDOR ? (schema as { codec?: ProtoCodec }).codec : undefined;
}

/** The codec of one message type. Its methods throw `invalid`, with `field` as the path of the value. */
export class ProtoCodec {
  /** The full name of the message. */
  readonly name: string;

  constructor(readonly message: DescMessage) {
    this.name = message.typeName;
  }

  /** Encodes a message, or an object with some of its fields. */
  encode(value: unknown, field: string): { contentType: string; data: Uint8Array } {
    if (!isPlain(value) || Array.isArray(value)) throw invalid(field, `must be a ${this.name}, or an object with its fields`);
    if (isMessage(value) && value.$typeName !== this.name) throw invalid(field, `must be a ${this.name}, got a ${value.$typeName}`);
    try {
      return { contentType: PROTOBUF_TYPE, data: toBinary(this.message, create(this.message, value)) };
    } catch (error) {
      throw invalid(field, messageOf(error), error);
    }
  }

  /** Encodes a value and reads it back. It refuses the members that Protobuf would silently drop or coerce. */
  roundTrip(value: unknown, field: string): { payload: { contentType: string; data: Uint8Array }; decoded: Message } {
    const input = value ?? {};
    const payload = this.encode(input, field);
    const decoded = this.decode(payload.data, false, field);
    const lost = differences(input, decoded, input).find((path) => !isConversion(valueAt(input, path), valueAt(decoded, path)));
    if (lost) throw invalid([field, ...lost].join("."), `does not fit ${this.name}; check the field's name and type`);
    return { payload, decoded };
  }

  /** Decodes the binary or the JSON format. The result shares no memory with `data`. */
  decode(data: Uint8Array, isJson: boolean, field: string): Message {
    try {
      if (!isJson || data.length === 0) return fromBinary(this.message, new Uint8Array(data));
      const options = { ignoreUnknownFields: true, registry: createRegistry(...filesOf([this])) };
      return fromJsonString(this.message, Buffer.from(data).toString(), options);
    } catch (error) {
      throw invalid(field, `is not a valid ${this.name}: ${messageOf(error)}`, error);
    }
  }

  /** Reports whether binary data has only fields that the message declares. */
  covers(data: Uint8Array): boolean {
    try {
      return !hasUnknownFields(fromBinary(this.message, data));
    } catch {
      return false;
    }
  }
}

function valueAt(value: unknown, path: Path): unknown {
  return path.reduce((part, name) => (isObject(part) ? part[name] : undefined), value);
}

/** Reports whether a number has only been converted to the type of its field: a float, or a 64-bit integer. */
function isConversion(given: unknown, read: unknown): boolean {
  if (typeof given !== "number") return false;
  if (typeof read === "bigint") return Number.isSafeInteger(given) && BigInt(given) === read;
  return Math.fround(given) === read;
}

function hasUnknownFields(value: unknown): boolean {
  return isPlain(value) && (value.$unknown !== undefined || Object.values(value).some(hasUnknownFields));
}

/** Returns the files of messages, each after the files that it imports. */
export function filesOf(codecs: readonly ProtoCodec[]): DescFile[] {
  const files = new Map<string, DescFile>();
  const add = (file: DescFile): void => {
    if (files.has(file.name)) return;
    file.dependencies.forEach(add);
    files.set(file.name, file);
  };
  for (const { message } of codecs) add(message.file);
  return [...files.values()];
}

/** Returns the encoded FileDescriptorSet of messages, with which a server converts them to and from JSON. */
export function descriptorSet(codecs: readonly ProtoCodec[]): Uint8Array {
  return toBinary(FileDescriptorSetSchema, create(FileDescriptorSetSchema, { file: filesOf(codecs).map(({ proto }) => proto) }));
}
