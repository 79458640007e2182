// Times in links are relative, such as -2h, or in RFC 3339 form. Times that the user types are in the chosen time zone.

import { formatTime } from "../lib/format";
import { timeZone } from "../lib/settings";

const isRelative = (time: string) => time.startsWith("-");

/** Returns a time as the `from` or `until` parameter of a read. */
export const startingPoint = (time: string): string => (isRelative(time) ? time : `time:${time}`);

export const timeHelp = "Enter a time such as -2h, 14:03 or 2026-03-02 14:03:07.";

/** Converts typed text to a time for a link. It returns undefined if the text is not a time. */
export function parseTimeInput(text: string): string | undefined {
  if (/^-(\d+(\.\d+)?(ms|[smhd]))+$/.test(text)) return text;
  const match = /^(\d{4}-\d\d-\d\d)?[ T]?(?:(\d\d?:\d\d)(:\d\d(?:\.\d+)?)?)? ?(Z|UTC|[+-]\d\d:\d\d)?$/.exec(text);
  if (!match?.[1] && !match?.[2]) return undefined;
  const [, date = formatTime(Date.now()).slice(0, 10), minutes = "00:00", seconds = ":00", zone = timeZone.value === "utc" ? "Z" : ""] = match;
  const time = new Date(`${date}T${minutes.padStart(5, "0")}${seconds}${zone.replace("UTC", "Z")}`);
  return Number.isNaN(time.getTime()) ? undefined : time.toISOString();
}

const unitMillis: Record<string, number> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Reports whether a range of times from a link ends before it starts. */
export function isReversed(from = "", to = ""): boolean {
  const now = Date.now();
  const millis = (time: string) =>
    isRelative(time) ? [...time.matchAll(/([\d.]+)(ms|[smhd])/g)].reduce((at, [, count, unit = ""]) => at - Number(count) * (unitMillis[unit] ?? 0), now) : Date.parse(time);
  return millis(from) > millis(to);
}

/** Converts a time from a link to the text of an input field. */
export function formatTimeInput(time: string): string {
  return time === "" || isRelative(time) ? time : formatTime(time, "full").replace(/(\.000)? UTC.*/, "");
}
