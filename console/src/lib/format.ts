// Formatting functions return a dash for an unknown value, never 0.

import { timeZone } from "./settings";

export const dash = "–";

type Maybe<T> = T | null | undefined;
type Instant = string | number;

const known = <T>(value: Maybe<T>): value is T => value !== null && value !== undefined && value !== "";
const integers = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const rounded = (value: number) => (value < 10 ? String(Number(value.toFixed(1))) : integers.format(value));

export const formatNumber = (value: Maybe<number>): string => (known(value) ? integers.format(value) : dash);

/** Returns "1 event" or "2,000 events". */
export const plural = (count: number, noun: string, nouns = `${noun}s`): string => `${formatNumber(count)} ${count === 1 ? noun : nouns}`;

export function formatRate(perSecond: Maybe<number>): string {
  if (!known(perSecond)) return dash;
  return perSecond > 0 && perSecond < 0.1 ? "<0.1/s" : `${rounded(perSecond)}/s`;
}

export function formatBytes(bytes: Maybe<number>): string {
  if (!known(bytes)) return dash;
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${rounded(bytes / 1024 ** power)} ${units[power]}`;
}

/** Returns a duration in its largest unit, such as "12 s" or "6 min". */
export function formatDuration(seconds: Maybe<number>): string {
  if (!known(seconds)) return dash;
  if (seconds <= 0) return "0 s";
  if (seconds < 1) return `${rounded(seconds * 1000)} ms`;
  if (seconds < 60) return `${rounded(seconds)} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 2 * 86400) return `${rounded(seconds / 3600)} h`;
  return `${integers.format(seconds / 86400)} days`;
}

/** Returns how long ago a time was, such as "12 s ago". */
export function formatAgo(time: Maybe<Instant>): string {
  if (!known(time)) return dash;
  const seconds = Math.floor((Date.now() - new Date(time).getTime()) / 1000);
  return seconds < 1 ? "just now" : `${formatDuration(seconds)} ago`;
}

/** Returns the chosen time zone's offset from UTC at a time, in minutes. */
export const zoneOffset = (time: Instant): number => (timeZone.value === "utc" ? 0 : -new Date(time).getTimezoneOffset());

/** Returns the chosen time zone's label at a time, such as "UTC" or "UTC+5:30". */
export function zoneLabel(time: Instant = Date.now()): string {
  const offset = zoneOffset(time);
  if (offset === 0) return "UTC";
  const minutes = Math.abs(offset) % 60;
  return `UTC${offset < 0 ? "-" : "+"}${Math.floor(Math.abs(offset) / 60)}${minutes ? `:${minutes}` : ""}`;
}

/**
 * Returns a time in the chosen time zone.
 *
 * - full: 2026-03-02 14:03:07.412 UTC
 * - seconds: 2026-03-02 14:03:07
 * - short: 14:03:07, with the date unless it is today
 * - precise: 14:03:07.412, with the date unless it is today
 */
export function formatTime(time: Maybe<Instant>, style: "full" | "seconds" | "short" | "precise" = "seconds"): string {
  if (!known(time)) return dash;
  if (Number.isNaN(new Date(time).getTime())) return String(time);
  const wallClock = (at: Instant) => new Date(new Date(at).getTime() + zoneOffset(at) * 60_000).toISOString().slice(0, 23).replace("T", " ");
  const text = wallClock(time);
  if (style === "full") return `${text} ${zoneLabel(time)}`;
  const start = style !== "seconds" && text.startsWith(wallClock(Date.now()).slice(0, 10)) ? 11 : 0;
  return text.slice(start, style === "precise" ? 23 : 19);
}
