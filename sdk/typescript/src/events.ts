import { timestampFromDate } from "@bufbuild/protobuf/wkt";

import { checkDate, checkInteger, checkMetadata, checkString, checkStrings, decode, type Payload, toNumber } from "./codec.js";
import type { Event } from "./gen/gesta/v1/event_pb.js";
import type { FieldReader } from "./protobuf.js";

/** The optional attributes of a new event. */
export interface Envelope {
  /** The idempotency key within the stream. By default, one is generated. */
  id?: string | undefined;
  /** When the event occurred, according to the producer. */
  time?: Date | undefined;
  /** The producer, as a URI reference. */
  source?: string | undefined;
  metadata?: Readonly<Record<string, string>> | undefined;
  tags?: readonly string[] | undefined;
}

/** An event to append. */
export interface NewEvent extends Envelope {
  type: string;
  /** A Uint8Array is stored as it is, and any other value as JSON. */
  data?: unknown;
  /** The version of the type's schema. The default is 0. */
  version?: number | undefined;
  /** The media type of the data. The default is application/json, or application/octet-stream for bytes. */
  contentType?: string | undefined;
}

/** A stored event. */
export interface RecordedEvent {
  topic: string;
  key: string;
  /** The event's number in its stream, from 1. */
  revision: number;
  /** The event's number in its shard, from 1. */
  offset: number;
  id: string;
  type: string;
  version: number;
  /** The parsed JSON, a Uint8Array for any other data, or undefined if there is none. */
  data: unknown;
  contentType: string;
  /** When the server stored the event. */
  recorded: Date;
  time: Date | undefined;
  source: string;
  metadata: Record<string, string>;
  tags: string[];
  /** Who wrote the event. It is absent unless the audit resource listed the topic at that time. */
  caller?: Caller;
}

/** The authenticated origin of a write. Only the server sets it. */
export interface Caller {
  /** Who made the request or began its chain of actions, such as "token:billing". */
  subject: string;
  /** How the request led to the write, such as "timer:order". It is "" for a direct request. */
  via: string;
}

export const MAX_UINT32 = 2 ** 32 - 1;

/**
 * Validates and encodes an event. `prefix` is its path, for error messages.
 * @internal
 */
export function encodeEvent(event: NewEvent, prefix: string, payload: Payload): Event {
  const message: Event = {
    $typeName: "gesta.v1.Event",
    id: checkString(event.id ?? "", `${prefix}id`),
    type: checkString(event.type, `${prefix}type`),
    schemaVersion: checkInteger(event.version ?? 0, `${prefix}version`, 0, MAX_UINT32),
    contentType: checkString(event.contentType ?? payload.contentType, `${prefix}contentType`),
    data: payload.data,
    source: checkString(event.source ?? "", `${prefix}source`),
    metadata: {},
    tags: [],
  };
  if (event.time !== undefined) message.time = timestampFromDate(checkDate(event.time, `${prefix}time`));
  if (event.metadata !== undefined) message.metadata = checkMetadata(event.metadata, `${prefix}metadata`);
  if (event.tags !== undefined) message.tags = checkStrings(event.tags, `${prefix}tags`);
  return message;
}

/**
 * Decodes a gesta.v1.RecordedEvent directly, since readers spend most of their time here. With `raw`, the data stays
 * bytes.
 * @internal
 */
export function decodeEvent(r: FieldReader, raw: boolean): RecordedEvent {
  const e: RecordedEvent = {
    topic: "",
    key: "",
    revision: 0,
    offset: 0,
    id: "",
    type: "",
    version: 0,
    data: raw ? new Uint8Array() : undefined,
    contentType: "",
    recorded: new Date(0),
    time: undefined,
    source: "",
    metadata: {},
    tags: [],
  };
  while (r.next()) {
    if (r.field === 1) decodeEnvelope(r.message(), e, raw);
    else if (r.field === 2) e.offset = toNumber(r.number, "offset");
    else if (r.field === 3) e.revision = toNumber(r.number, "revision");
    else if (r.field === 4) e.topic = r.string();
    else if (r.field === 5) e.key = r.string();
    else if (r.field === 6) e.recorded.setTime(Number(r.fixed64() / 1_000_000n));
    else if (r.field === 10) e.caller = decodeCaller(r.message());
  }
  return e;
}

function decodeEnvelope(r: FieldReader, e: RecordedEvent, raw: boolean): void {
  let data: Uint8Array = new Uint8Array();
  while (r.next()) {
    if (r.field === 1) e.id = r.string();
    else if (r.field === 2) e.type = r.string();
    else if (r.field === 3) e.version = r.number;
    else if (r.field === 4) e.contentType = r.string();
    else if (r.field === 5) data = r.bytes();
    else if (r.field === 6) e.time = decodeTimestamp(r.message());
    else if (r.field === 7) e.source = r.string();
    else if (r.field === 8) decodeEntry(r.message(), e.metadata);
    else if (r.field === 9) e.tags.push(r.string());
  }
  e.data = raw ? new Uint8Array(data) : decode({ contentType: e.contentType, data });
}

function decodeCaller(r: FieldReader): Caller {
  const caller = { subject: "", via: "" };
  while (r.next()) {
    if (r.field === 1) caller.subject = r.string();
    else if (r.field === 2) caller.via = r.string();
  }
  return caller;
}

function decodeTimestamp(r: FieldReader): Date {
  let ms = 0;
  while (r.next()) {
    if (r.field === 1) ms += r.int64() * 1000;
    else if (r.field === 2) ms += Math.floor(r.number / 1e6);
  }
  return new Date(ms);
}

/**
 * Decodes one entry of a map<string, string> into an object.
 * @internal
 */
export function decodeEntry(r: FieldReader, into: Record<string, string>): void {
  let name = "";
  let value = "";
  while (r.next()) {
    if (r.field === 1) name = r.string();
    else if (r.field === 2) value = r.string();
  }
  // Assignment would not create a member named __proto__.
  if (name === "__proto__") Object.defineProperty(into, name, { value, enumerable: true, writable: true, configurable: true });
  else into[name] = value;
}
