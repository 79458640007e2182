import { useClock } from "../api/hooks";
import { formatAgo, formatTime } from "../lib/format";

type Instant = string | number | null | undefined;

/** A time in the chosen time zone. Its tooltip has the full time. */
export function Time({ value, style = "short" }: { value: Instant; style?: Parameters<typeof formatTime>[1] }) {
  return (
    <span class="time" title={value ? formatTime(value, "full") : undefined}>
      {formatTime(value, style)}
    </span>
  );
}

/** The age of a time, such as "12 s ago", updated every second. */
export function Ago({ value }: { value: Instant }) {
  useClock();
  return (
    <span class="time" title={value ? formatTime(value, "full") : undefined}>
      {formatAgo(value)}
    </span>
  );
}

/** A small decorative bar chart. Show the number that it illustrates next to it. */
export function Sparkline({ values }: { values: number[] }) {
  const max = Math.max(...values, Number.MIN_VALUE);
  return (
    <svg class="sparkline" viewBox={`0 0 ${Math.max(1, values.length)} 20`} preserveAspectRatio="none" aria-hidden="true">
      {values.map((value, index) => {
        const height = value > 0 ? Math.max(2, (value / max) * 20) : 1;
        return <rect key={index} class={value > 0 ? undefined : "zero"} x={index + 0.12} y={20 - height} width={0.76} height={height} />;
      })}
    </svg>
  );
}
