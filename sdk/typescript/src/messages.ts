// Encodes and decodes the messages of appends, commands and tasks. The Protobuf library inspects and validates every
// field of every message, which takes longer than the rest of a call. This codec prepares each type once. It supports
// only the field types that these messages have, and its callers have validated the values.

import { create, type DescField, type DescMessage, type MessageInitShape, type MessageShape, ScalarType } from "@bufbuild/protobuf";
import { FeatureSet_FieldPresence } from "@bufbuild/protobuf/wkt";

import type { Members } from "./compare.js";
import { decodeEntry } from "./events.js";
import { FieldReader, FieldWriter } from "./protobuf.js";

/** Writes and reads the values of one type. */
interface Codec {
  write: (w: FieldWriter, field: number, value: never) => void;
  read: (r: FieldReader) => unknown;
}

interface Field extends Codec {
  number: number;
  name: string;
  kind: DescField["fieldKind"];
  oneof: string | undefined;
  /** Whether a zero value is encoded. */
  explicit: boolean;
  zero: unknown;
}

const uint32: Codec = { write: (w, field, value: number) => w.varint(field, value), read: (r) => r.number };
const scalars: Partial<Record<ScalarType, Codec>> = {
  [ScalarType.STRING]: { write: (w, field, value: string) => w.string(field, value), read: (r) => r.string() },
  [ScalarType.BYTES]: { write: (w, field, value: Uint8Array) => w.bytes(field, value), read: (r) => r.bytes() },
  [ScalarType.BOOL]: { write: (w, field, value: boolean) => w.varint(field, Number(value)), read: (r) => r.number !== 0 },
  [ScalarType.UINT32]: uint32,
  [ScalarType.INT32]: { write: (w, field, value: number) => w.varint64(field, BigInt(value)), read: (r) => r.int64() },
  [ScalarType.UINT64]: { write: (w, field, value: bigint) => w.varint64(field, value), read: (r) => r.uint64() },
  [ScalarType.INT64]: { write: (w, field, value: bigint) => w.varint64(field, value), read: (r) => BigInt.asIntN(64, r.uint64()) },
  [ScalarType.FIXED64]: { write: (w, field, value: bigint) => w.fixed64(field, value), read: (r) => r.fixed64() },
};

class MessageCodec {
  readonly #fields: Field[];
  readonly #byNumber: (Field | undefined)[] = [];
  readonly #typeName: string;

  constructor(schema: DescMessage) {
    const empty: Members = create(schema);
    this.#typeName = schema.typeName;
    this.#fields = schema.fields.map((field) => ({
      number: field.number,
      name: field.localName,
      kind: field.fieldKind,
      oneof: field.oneof?.localName,
      explicit: field.presence !== FeatureSet_FieldPresence.IMPLICIT,
      zero: empty[field.localName],
      ...valueCodec(field),
    }));
    for (const field of this.#fields) this.#byNumber[field.number] = field;
  }

  write(w: FieldWriter, message: Members): void {
    for (const { number, name, kind, oneof, explicit, write } of this.#fields) {
      let value = message[oneof ?? name];
      if (oneof && value) value = (value as Members).case === name ? (value as Members).value : undefined;
      if (value === undefined) continue;
      if (kind === "list") for (const item of value as never[]) write(w, number, item);
      else if (kind === "map") for (const entry of Object.entries(value as Members)) write(w, number, entry as never);
      else if (explicit || !isZero(value)) write(w, number, value as never);
    }
  }

  read(r: FieldReader): Members {
    const message: Members = { $typeName: this.#typeName };
    for (const { name, kind, oneof, explicit, zero } of this.#fields) {
      if (oneof) message[oneof] = { case: undefined };
      else if (!explicit) message[name] = kind === "list" ? [] : kind === "map" ? {} : zero;
    }
    while (r.next()) {
      const field = this.#byNumber[r.field];
      if (!field) continue;
      if (field.kind === "list") (message[field.name] as unknown[]).push(field.read(r));
      else if (field.kind === "map") decodeEntry(r.message(), message[field.name] as Record<string, string>);
      else if (field.oneof) message[field.oneof] = { case: field.name, value: field.read(r) };
      else message[field.name] = field.read(r);
    }
    return message;
  }
}

function isZero(value: unknown): boolean {
  return typeof value === "object" ? (value as Uint8Array).length === 0 : !value;
}

const entry: Codec = {
  write(w, field, [name, value]: [string, string]) {
    const start = w.begin(field);
    w.string(1, name);
    w.string(2, value);
    w.end(start);
  },
  read: () => undefined, // decodeEntry adds an entry to its map
};

/** Returns the codec of a field's value, or of one element of a list or a map. */
function valueCodec(field: DescField): Codec {
  let codec: Codec | undefined;
  if (field.fieldKind === "map") codec = field.mapKey === ScalarType.STRING && field.scalar === ScalarType.STRING ? entry : undefined;
  else if (field.message) codec = nested(codecOf(field.message));
  else if (field.fieldKind !== "list" || !field.packed) codec = field.scalar === undefined ? uint32 : scalars[field.scalar];
  if (!codec) throw new Error(`the type of ${field.toString()} is not supported`);
  return codec;
}

function nested(codec: MessageCodec): Codec {
  return {
    write(w, field, message: Members) {
      const start = w.begin(field);
      codec.write(w, message);
      w.end(start);
    },
    read: (r) => codec.read(r.message()),
  };
}

const codecs = new Map<DescMessage, MessageCodec>();

function codecOf(schema: DescMessage): MessageCodec {
  let codec = codecs.get(schema);
  if (!codec) codecs.set(schema, (codec = new MessageCodec(schema)));
  return codec;
}

const scratch = new FieldWriter();

export function encodeMessage<T extends DescMessage>(schema: T, message: NoInfer<MessageInitShape<T>>): Uint8Array {
  try {
    codecOf(schema).write(scratch, message);
    return scratch.copy();
  } finally {
    scratch.reset();
  }
}

/** Decodes a message. Its bytes fields share memory with `data`. */
export function decodeMessage<T extends DescMessage>(schema: T, data: Uint8Array): MessageShape<T> {
  return codecOf(schema).read(new FieldReader(data)) as MessageShape<T>;
}
