// A point is what a query runs as of. In a link, it is a time as on the other pages, or pos: and a position.

import { CalendarDays } from "lucide";
import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { formatTime, zoneLabel } from "../lib/format";
import { formatTimeInput, parseTimeInput, startingPoint } from "../topics/timeinput";
import { Ago, Button, Notice, Suggestions } from "../ui";

const isPosition = (point: string): boolean => point.startsWith("pos:");

/** Converts a point from a link to the `at` of a query. */
export const queryPoint = (point: string): string => (isPosition(point) ? point : startingPoint(point));

/** Converts the `at` of a result to a point for a link. */
export const linkPoint = (at: string): string => at.replace(/^time:/, "");

/** Converts typed text to a point, which is empty for the present. It returns undefined if the text is not a point. */
export function parsePoint(input: string): string | undefined {
  const text = input.trim();
  if (text === "" || text === "now") return "";
  return isPosition(text) ? text : parseTimeInput(text);
}

export const formatPoint = (point: string): string => (isPosition(point) ? point : formatTimeInput(point));

interface PointInputProps {
  text: string;
  invalid: boolean;
  onInput: (text: string) => void;
}

/** A field for a point, with the browser's date picker. */
export function PointInput({ text, invalid, onInput }: PointInputProps): JSX.Element {
  const picker = useRef<HTMLInputElement>(null);
  const time = Date.parse(/^\d.*/.exec(parsePoint(text) ?? "")?.[0] ?? "") || undefined;
  const pickerValue = (at: number): string => formatTime(at).replace(" ", "T");
  return (
    <div class="sql-point">
      <label class="filter">
        <span class="label">As of</span>
        <input
          class="mono"
          placeholder="now, or e.g. 14:03 or -2h"
          spellcheck={false}
          autocomplete="off"
          autocapitalize="off"
          list="sql-points"
          aria-invalid={invalid || undefined}
          value={text}
          onInput={(event) => onInput(event.currentTarget.value)}
        />
        <span class="sql-zone">{zoneLabel(time)}</span>
      </label>
      <Suggestions id="sql-points" values={["-1m", "-15m", "-1h", "-1d", "-7d"]} />
      <Button icon={CalendarDays} label="Pick a date and time" onClick={() => picker.current?.showPicker()} />
      <input
        ref={picker}
        type="datetime-local"
        step={1}
        tabIndex={-1}
        aria-hidden="true"
        value={time ? pickerValue(time) : ""}
        max={pickerValue(Date.now())}
        form="none" // its constraints must not prevent the statement from running
        onChange={(event) => onInput(event.currentTarget.value.replace("T", " "))}
      />
    </div>
  );
}

/** Reports the point that a result's `at` names. */
export function PastNotice({ at }: { at: string }): JSX.Element {
  const point = linkPoint(at);
  return (
    <Notice tone="info">
      This result is from the past, as of{" "}
      {isPosition(point) ? (
        <>
          the position <code>{point.replace("pos:", "")}</code>
        </>
      ) : (
        <>
          <strong class="time">{formatTime(point, "full").replace(".000", "")}</strong> (<Ago value={point} />)
        </>
      )}
      .
    </Notice>
  );
}
