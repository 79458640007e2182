import { GestaError } from "./errors.js";

/** Iterates over the fields of an encoded Protobuf message without allocating. */
export class FieldReader {
  /** The current field's number. */
  field = 0;
  /** The current field's value if it is a varint. It is exact up to 2^53 - 1. */
  number = 0;

  readonly #buffer: Buffer;
  readonly #limit: number;
  // The current field's value is in [#start, #end).
  #start = 0;
  #end: number;

  constructor(data: Uint8Array, start = 0, limit = data.length) {
    this.#buffer = Buffer.isBuffer(data) ? data : Buffer.from(data.buffer, data.byteOffset, data.length);
    this.#end = start;
    this.#limit = limit;
  }

  /** Advances to the next field, and reports whether there is one. */
  next(): boolean {
    if (this.#end === this.#limit) return false;
    const tag = this.#varint();
    const type = tag & 7;
    const length = type === 2 ? this.#varint() : type === 1 ? 8 : type === 5 ? 4 : 0;
    this.field = tag >>> 3;
    this.#start = this.#end;
    this.number = type === 0 ? this.#varint() : 0;
    this.#end += length;
    if (this.#end > this.#limit || type === 3 || type === 4 || type > 5) throw malformed();
    return true;
  }

  string(): string {
    return this.#buffer.toString("utf8", this.#start, this.#end);
  }

  /** Returns the field's bytes, which share memory with the message. */
  bytes(): Uint8Array {
    return this.#buffer.subarray(this.#start, this.#end);
  }

  message(): FieldReader {
    return new FieldReader(this.#buffer, this.#start, this.#end);
  }

  fixed64(): bigint {
    if (this.#end - this.#start !== 8) throw malformed();
    return this.#buffer.readBigUInt64LE(this.#start);
  }

  /** Returns a varint that may be negative. */
  int64(): number {
    if (this.number <= Number.MAX_SAFE_INTEGER) return this.number;
    return Number(BigInt.asIntN(64, this.bytes().reduceRight((n, byte) => (n << 7n) | BigInt(byte & 0x7f), 0n)));
  }

  #varint(): number {
    let value = 0;
    for (let scale = 1; this.#end < this.#limit; scale *= 128) {
      const byte = this.#buffer[this.#end++] ?? 0;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw malformed();
  }
}

function malformed(): GestaError {
  return new GestaError("internal", "malformed message from the server");
}
