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
    return this.number <= Number.MAX_SAFE_INTEGER ? this.number : Number(BigInt.asIntN(64, this.uint64()));
  }

  /** Returns a varint exactly. */
  uint64(): bigint {
    return this.number <= Number.MAX_SAFE_INTEGER ? BigInt(this.number) : this.bytes().reduceRight((n, byte) => (n << 7n) | BigInt(byte & 0x7f), 0n);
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

/** The size of the buffer that a writer retains. */
const WRITER_BYTES = 64 << 10;
/** The most bytes that a tag and a varint need. */
const HEADER_BYTES = 15;

/** Encodes the fields of a Protobuf message into a reusable buffer. */
export class FieldWriter {
  /** The number of bytes written. */
  length = 0;

  #buffer = Buffer.alloc(0);

  /** Writes an integer from 0 to 2^53 - 1. */
  varint(field: number, value: number): void {
    this.#tag(field, 0, 0);
    this.#varint(value);
  }

  /** Writes any signed or unsigned 64-bit integer. */
  varint64(field: number, value: bigint): void {
    this.#tag(field, 0, 0);
    let rest = BigInt.asUintN(64, value);
    for (; rest > Number.MAX_SAFE_INTEGER; rest >>= 7n) this.#buffer[this.length++] = Number(rest & 0x7fn) | 0x80;
    this.#varint(Number(rest));
  }

  fixed64(field: number, value: bigint): void {
    this.#tag(field, 1, 0);
    this.length = this.#buffer.writeBigUInt64LE(value, this.length);
  }

  string(field: number, value: string): void {
    const start = this.begin(field);
    this.#reserve(3 * value.length);
    // For the short ASCII strings that most fields are, a loop is faster than a native call.
    const buffer = this.#buffer;
    let i = 0;
    for (let code; i < value.length && (code = value.charCodeAt(i)) < 0x80; i++) buffer[start + i] = code;
    this.length += i === value.length ? i : buffer.write(value, start);
    this.end(start);
  }

  bytes(field: number, value: Uint8Array): void {
    this.#tag(field, 2, value.length);
    this.#varint(value.length);
    this.#buffer.set(value, this.length);
    this.length += value.length;
  }

  /** Starts a nested message. Pass the result to `end` after writing its fields. */
  begin(field: number): number {
    this.#tag(field, 2, 0);
    return ++this.length; // one byte is enough for a length below 128
  }

  end(start: number): void {
    const size = this.length - start;
    let shift = 0;
    for (let rest = size >>> 7; rest > 0; rest >>>= 7) shift++;
    if (shift > 0) {
      this.#reserve(shift);
      this.#buffer.copyWithin(start + shift, start, this.length);
    }
    this.length = start - 1;
    this.#varint(size);
    this.length += size;
  }

  /** Returns a copy of the message. */
  copy(): Buffer {
    const copy = Buffer.allocUnsafe(this.length);
    this.#buffer.copy(copy, 0, 0, this.length);
    return copy;
  }

  /** Starts a new message. */
  reset(): void {
    this.length = 0;
    if (this.#buffer.length > WRITER_BYTES) this.#buffer = Buffer.alloc(0);
  }

  /** Writes a tag, and reserves space for a varint and `size` more bytes. */
  #tag(field: number, type: number, size: number): void {
    this.#reserve(HEADER_BYTES + size);
    this.#varint((field << 3) | type);
  }

  #varint(value: number): void {
    for (; value > 0x7f; value = Math.floor(value / 128)) this.#buffer[this.length++] = (value & 0x7f) | 0x80;
    this.#buffer[this.length++] = value;
  }

  #reserve(size: number): void {
    if (this.length + size <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.max(this.length + size, 2 * this.#buffer.length, 1024));
    this.#buffer.copy(larger, 0, 0, this.length);
    this.#buffer = larger;
  }
}

function malformed(): GestaError {
  return new GestaError("internal", "malformed message from the server");
}
