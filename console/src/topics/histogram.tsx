import { useState } from "preact/hooks";
import { pollInterval, useGet } from "../api/hooks";
import { formatTime, plural, zoneLabel } from "../lib/format";
import { hrefWith, navigate } from "../lib/router";
import type { Filter } from "./feed";

const buckets = 90;

/** The topic's events over time. Clicking or dragging sets the time range; the From and To fields do the same by keyboard. */
export function Histogram({ topic, filter }: { topic: string; filter: Filter }) {
  const [pick, setPick] = useState<{ start: number; end: number; dragging: boolean }>();
  const data = useGet("/v1/topics/{topic}/counts", { topic, from: filter.from ?? "start", to: filter.to ?? "end", buckets }, { poll: 2 * pollInterval }).data;
  if (!data) return <div class="histogram" />;

  const { counts } = data;
  const max = Math.max(1, ...counts);
  const timeOf = (bucket: number) => Date.parse(data.from) + bucket * data.width_seconds * 1000;
  const [low, high] = pick ? [Math.min(pick.start, pick.end), Math.max(pick.start, pick.end) + 1] : [0, counts.length];
  const total = plural(counts.slice(low, high).reduce((sum, count) => sum + count, 0), "event");
  const bucketAt = (event: PointerEvent) => {
    const box = (event.currentTarget as Element).getBoundingClientRect();
    return Math.max(0, Math.min(counts.length - 1, Math.floor(((event.clientX - box.left) / box.width) * counts.length)));
  };
  return (
    <div class="histogram">
      <svg
        viewBox={`0 0 ${counts.length} 40`}
        preserveAspectRatio="none"
        role="img"
        aria-label="Events over time"
        onPointerDown={(event) => {
          event.currentTarget.setPointerCapture(event.pointerId);
          setPick({ start: bucketAt(event), end: bucketAt(event), dragging: true });
        }}
        onPointerMove={(event) => {
          const end = bucketAt(event);
          setPick((old) => (old?.dragging ? { ...old, end } : { start: end, end, dragging: false }));
        }}
        onPointerUp={() => {
          if (pick?.dragging) navigate(hrefWith({ from: new Date(timeOf(low)).toISOString(), to: new Date(Math.ceil(timeOf(high)) + 1).toISOString() }));
          setPick(undefined);
        }}
        onPointerLeave={() => setPick(undefined)}
      >
        {pick && <rect class="picked" x={low} width={high - low} height={40} />}
        {counts.map((count, index) => {
          const height = count > 0 ? Math.max(3, (count / max) * 40) : 1;
          return <rect key={index} class={count > 0 ? "bar" : "zero"} x={index + 0.1} y={40 - height} width={0.8} height={height} />;
        })}
      </svg>
      <div class="axis label">
        <span>{formatTime(timeOf(low), "short")}</span>
        <span class="truncate">
          {total} in the topic<span class="wide-only">{pick ? "" : " · drag to select a time range"}</span>
        </span>
        <span>
          {formatTime(timeOf(high), "short")} {zoneLabel(timeOf(high))}
        </span>
      </div>
    </div>
  );
}
