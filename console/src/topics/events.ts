// Reading single events, and interpreting their data.

import { getUrl, url, type Result, type Schemas } from "../api/client";
import { formatBytes } from "../lib/format";
import { compact, jsonText } from "../lib/json";
import { visible } from "../lib/text";

export type RecordedEvent = Schemas["Event"];

/** A page in the native envelope. */
export type EventPage = Omit<Result<"/v1/topics/{topic}/events">, "events"> & { events: RecordedEvent[] };

export interface StreamId {
  topic: string;
  key: string;
}

/** The size of the data that is loaded for a row of a table. */
export const previewBytes = 512;

/** Identifies an event among all shards. A stream is on one shard, in which offsets are unique. */
export const eventIdentity = (event: RecordedEvent): string => `${event.offset}/${event.topic}/${event.key}`;

/** Describes an event's authenticated caller, if it was recorded. */
export function callerLabel({ caller }: RecordedEvent): string | undefined {
  return caller && visible(caller.via ? `${caller.subject} via ${caller.via}` : caller.subject);
}

/** Returns a recorded time as text that sorts correctly. A Date would lose the nanoseconds. */
const sortable = (time: string) => time.slice(0, 19) + time.slice(20, -1).padEnd(9, "0");

/** Orders events by recorded time, and those of one commit by offset. */
export function byRecordedTime(a: RecordedEvent, b: RecordedEvent): number {
  const [x, y] = [sortable(a.recorded_time), sortable(b.recorded_time)];
  return x === y ? a.offset - b.offset : x < y ? -1 : 1;
}

/** Returns the address of a call on a stream. The key is in the query, because browsers resolve "." and ".." in paths. */
export function streamUrl(collection: "streams" | "entities", { topic, key }: StreamId, call: string, params: object = {}): string {
  return url(`/v1/${collection}/{topic}/-/${call}`, { topic, key, ...params });
}

export const readStream = (stream: StreamId, params: object, signal?: AbortSignal): Promise<EventPage> =>
  getUrl(streamUrl("streams", stream, "events", params), { signal });

/** Returns the event at a revision, or null if the stream does not have it. */
export async function readEvent(stream: StreamId, revision: number, params: object, signal?: AbortSignal): Promise<RecordedEvent | null> {
  const { events } = await readStream(stream, { from: revision, limit: 1, ...params }, signal);
  return events.find((event) => event.revision === revision) ?? null;
}

export const decodeBase64 = (text: string): Uint8Array<ArrayBuffer> => Uint8Array.from(atob(text), (character) => character.charCodeAt(0));

export const hexBytes = (bytes: Uint8Array): string => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");

/** The data of an event or state. If `size` is set, the payload is only the start of data of that size. */
export type Payload = { size?: number } & ({ kind: "none" } | { kind: "json" | "text"; text: string } | { kind: "binary"; bytes: Uint8Array });

type HasData = Pick<RecordedEvent, "content_type" | "data" | "data_base64" | "data_size" | "data_preview" | "data_preview_base64">;

export function payloadOf(value: HasData): Payload {
  const size = value.data_size;
  const base64 = value.data_base64 ?? value.data_preview_base64;
  if (base64 !== undefined) return { kind: "binary", bytes: decodeBase64(base64), size };
  if (size !== undefined) return { kind: "text", text: value.data_preview ?? "", size };
  if (value.data === undefined) return { kind: "none" };
  const text = jsonText(value.data);
  const isText = text[0] === '"' && !/json|protobuf/i.test(value.content_type ?? "json");
  return isText ? { kind: "text", text: JSON.parse(text) as string } : { kind: "json", text };
}

/** Returns an event's data as one line. */
export function preview(event: RecordedEvent): string {
  const payload = payloadOf(event);
  const size = payload.size === undefined ? "" : `(${formatBytes(payload.size)}) `;
  if (payload.kind === "none") return "";
  if (payload.kind === "binary") return size + hexBytes(payload.bytes.subarray(0, 64));
  return size + visible(payload.kind === "json" ? compact(payload.text, 240) : payload.text.slice(0, 240).replace(/\s+/g, " "));
}

/** Parses a revision from a link. */
export const parseRevision = (text: string | null): number | undefined => (text && /^[1-9]\d{0,14}$/.test(text) ? Number(text) : undefined);
