import { ChevronFirst, ChevronLast, ChevronLeft, ChevronRight } from "lucide";
import { useState } from "preact/hooks";
import { ApiError } from "../api/client";
import { useAction } from "../api/hooks";
import { formatNumber, formatTime } from "../lib/format";
import { members } from "../lib/json";
import { hrefWith, navigate, useRoute } from "../lib/router";
import { visible } from "../lib/text";
import { Button, ErrorNotice, Panel } from "../ui";
import { callerLabel, readStream, type StreamId } from "./events";
import type { Bounds, History, State } from "./history";
import { stateJson } from "./state";
import { parseTimeInput, startingPoint, timeHelp } from "./timeinput";

/** The most revisions that the chart shows. */
const chartSpan = 100;

/** Returns the revisions in the chart: all of a short stream, and otherwise those around the selection. */
export function chartRange({ first, head }: Bounds, revision: number): [number, number] {
  const from = Math.max(first, Math.min(head - chartSpan + 1, Math.floor((revision - chartSpan / 4) / (chartSpan / 2)) * (chartSpan / 2) + 1));
  return [from, Math.min(head, from + chartSpan - 1)];
}

const numbersCache = new WeakMap<State, Map<string, string>>();

/** Returns the numeric members of a state, by name. The values are their exact text. */
function numbersOf(state: State | undefined): Map<string, string> {
  let numbers = state && numbersCache.get(state);
  if (numbers) return numbers;
  const json = stateJson(state);
  const numeric = (json?.[0] === "{" ? members(json) : []).filter(({ text }) => /^[-\d]/.test(text) && Number.isFinite(Number(text)));
  numbers = new Map(numeric.slice(0, 50).map(({ name = "", text }) => [name.slice(1, -1), text]));
  if (state) numbersCache.set(state, numbers);
  return numbers;
}

interface TimelineProps {
  stream: StreamId;
  bounds: Bounds;
  revision: number;
  history: History;
  /** Selects a revision. Without one, the view follows the newest. */
  select: (revision?: number) => void;
}

export function Timeline({ stream, bounds, revision, history, select }: TimelineProps) {
  const { first, head } = bounds;
  const event = history.event(revision);
  const [time, setTime] = useState("");
  const jump = useAction(async (_, text: string) => {
    const parsed = parseTimeInput(text);
    if (!parsed) throw new ApiError(timeHelp, "invalid");
    const [found] = (await readStream(stream, { from: startingPoint(parsed), direction: "backwards", limit: 1, max_data_bytes: 0 })).events;
    if (!found) throw new ApiError("The stream has no event at or before this time.", "not_found");
    select(found.revision);
  });
  const at = (one: number) => `${head === first ? 100 : ((one - first) / (head - first)) * 100}%`;
  const ticks = head - first < chartSpan / 2 ? Array.from({ length: head - first + 1 }, (_, index) => first + index) : [];
  return (
    <Panel class="timeline">
      <div class="timeline-head">
        <div class="stepper">
          <Button icon={ChevronFirst} label="First revision" disabled={revision === first} onClick={() => select(first)} />
          <Button icon={ChevronLeft} label="Previous revision" disabled={revision === first} onClick={() => select(revision - 1)} />
          <Button icon={ChevronRight} label="Next revision" disabled={revision === head} onClick={() => select(revision + 1)} />
          <Button icon={ChevronLast} label="Follow the newest revision" onClick={() => select()} />
        </div>
        <div class="timeline-now">
          <strong>
            Revision {formatNumber(revision)} of {formatNumber(head)}
          </strong>{" "}
          <span class="muted time">{formatTime(event?.recorded_time, "full")}</span>
          {event?.caller && (
            <span class="timeline-caller" title={callerLabel(event)}>
              <span class="muted">Caller</span> {callerLabel(event)}
            </span>
          )}
        </div>
        <form
          class="panel-actions"
          onSubmit={(submit) => {
            submit.preventDefault();
            void jump.run(time.trim());
          }}
        >
          <label class="filter">
            <span class="label">Go to time</span>
            <input class="mono" placeholder="e.g. 14:03 or -2h" spellcheck={false} autocomplete="off" value={time} onInput={(input) => setTime(input.currentTarget.value)} />
          </label>
        </form>
      </div>
      <ErrorNotice error={jump.error} />
      <Chart bounds={bounds} revision={revision} history={history} select={select} />
      <div class="slider">
        <div class="slider-track">
          <div class="slider-fill" style={{ width: at(revision) }} />
          {ticks.map((tick) => (
            <span key={tick} class={`tick ${tick <= revision ? "past" : ""}`} style={{ left: at(tick) }} />
          ))}
        </div>
        <input
          type="range"
          aria-label="Revision"
          aria-valuetext={`Revision ${revision} of ${head}`}
          min={head === first ? first - 1 : first}
          max={head}
          value={revision}
          disabled={head === first}
          onInput={(input) => select(input.currentTarget.valueAsNumber)}
        />
      </div>
    </Panel>
  );
}

/** Plots one numeric member of the state over the revisions. */
function Chart({ bounds, revision, history, select }: Omit<TimelineProps, "stream">) {
  const chosen = useRoute().query.get("plot");
  const [known, setKnown] = useState<string[]>([]);
  const [from, to] = chartRange(bounds, revision);
  const revisions = Array.from({ length: to - from + 1 }, (_, index) => from + index);
  const numbers = revisions.map((one) => numbersOf(history.state(one)));

  // The names are remembered, so that the chart keeps its place while other revisions load.
  const names = [...new Set([...known, ...numbers.flatMap((map) => [...map.keys()])])].slice(0, 12);
  if (names.length > known.length) setKnown(names);
  const varies = (name: string) => new Set(numbers.flatMap((map) => map.get(name) ?? [])).size > 1;
  const name = names.find((one) => one === chosen) ?? names.find(varies) ?? names[0];
  if (name === undefined || from === to) return null;

  const points = revisions.flatMap((one, index) => {
    const text = numbers[index]?.get(name);
    return text === undefined ? [] : [{ revision: one, text, value: Number(text) }];
  });
  const low = Math.min(...points.map((point) => point.value));
  const high = Math.max(...points.map((point) => point.value));
  const x = (one: number) => ((one - from) / (to - from)) * 100;
  const y = (value: number) => (high > low ? 94 - ((value - low) / (high - low)) * 88 : 50);
  const line = (list: typeof points) => list.map((point, index) => (index === 0 ? `M${x(point.revision)} ${y(point.value)}` : `H${x(point.revision)}V${y(point.value)}`)).join("");
  const past = points.filter((point) => point.revision <= revision);
  const current = points.find((point) => point.revision === revision);
  const pick = (event: MouseEvent) => {
    const box = (event.currentTarget as Element).getBoundingClientRect();
    select(from + Math.round(Math.max(0, Math.min(1, (event.clientX - box.left) / box.width)) * (to - from)));
  };
  return (
    <div class="chart">
      <div class="inline">
        <div class="inline" role="group" aria-label="Plotted value">
          {names.map((one) => (
            <button key={one} type="button" class="chip" aria-pressed={one === name} onClick={() => navigate(hrefWith({ plot: one }), { replace: true })}>
              {visible(one)}
            </button>
          ))}
        </div>
        {(from > bounds.first || to < bounds.head) && (
          <span class="label panel-actions">
            Revisions {formatNumber(from)} to {formatNumber(to)}
          </span>
        )}
      </div>
      <div class="plot" role="img" aria-label={`${name} by revision`} onClick={pick}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none">
          <path class="future" d={line(points)} />
          {past[0] && <path class="area" d={`${line(past)}V100H${x(past[0].revision)}Z`} />}
          <path class="past" d={line(past)} />
        </svg>
        {current && (
          <span class={`marker ${x(revision) > 85 ? "at-end" : x(revision) < 15 ? "at-start" : ""}`} style={{ left: `${x(revision)}%`, top: `${y(current.value)}%` }}>
            <span class="mono">{current.text.slice(0, 24)}</span>
          </span>
        )}
      </div>
    </div>
  );
}
