import { SearchX, Square } from "lucide";
import type { ComponentChildren } from "preact";
import { formatTime, plural } from "../lib/format";
import { sentence, visible } from "../lib/text";
import { Button, Empty, ErrorNotice, Loading, Notice, Panel } from "../ui";
import type { Scan, Source } from "./scan";

type Progress = Pick<Scan<unknown>, keyof Scan<unknown>>;

const maxGaps = 8;

/** Describes what the search has left out of a source. Reads of events go from the newest to the oldest. */
function gapsOf({ name, next, time, error, unavailable, reason = "" }: Source, running: boolean): string[] {
  const rest = time ? `${name} before ${formatTime(time, "short")}` : name;
  return [
    error ? `${rest}: ${sentence(visible(error.message))}` : next && !running && `${rest}: The search has not finished.`,
    unavailable && `${plural(unavailable, "entity", "entities")} of ${name}: ${sentence(visible(reason))}`,
  ].filter((gap) => typeof gap === "string");
}

/** Stops a running search, or continues one that has not finished. */
export function ScanButton({ scan }: { scan: Progress }) {
  if (scan.running) {
    return (
      <Button icon={Square} onClick={() => scan.stop()}>
        Stop
      </Button>
    );
  }
  if (scan.complete) return null;
  return (
    <Button disabled={scan.full && "There are too many results. Narrow the search."} onClick={() => scan.step()}>
      Search further
    </Button>
  );
}

/** Shows the results of a search, and everything that it has not covered. `noun` names what it examines. */
export function ScanPanel({ title, noun, scan, children }: { title: string; noun: string; scan: Progress; children: ComponentChildren }) {
  const { sources = [], results, running, opaque } = scan;
  const failed = sources.filter((source) => source.error ?? source.unavailable);
  const gaps = [
    ...(opaque > 0 ? [`${plural(opaque, `binary ${noun}`)}: Text that is compressed or encrypted, or is not UTF-8, cannot be found.`] : []),
    ...[...new Set([...failed, ...sources])].flatMap((source) => gapsOf(source, running)),
  ];
  return (
    <Panel flush title={title} meta={results.length > 0 && plural(results.length, "match", "matches")} actions={<ScanButton scan={scan} />}>
      <ErrorNotice error={scan.error} />
      {gaps.length > 0 && (
        <Notice tone="warning">
          <strong>Not searched</strong>
          <ul class="gaps">
            {gaps.slice(0, maxGaps).map((gap) => (
              <li key={gap}>{gap}</li>
            ))}
            {gaps.length > maxGaps && <li>{plural(gaps.length - maxGaps, "more", "more")}</li>}
          </ul>
        </Notice>
      )}
      {results.length > 0 ? children : running ? <Loading rows={2} /> : <Empty icon={SearchX} title={scan.complete && gaps.length === 0 ? "No matches" : "No matches in what was searched"} />}
      <div class="list-foot">
        <span class="muted">
          {`${running ? "Searching:" : "Searched"} ${plural(scan.examined, noun)}, ${sources.filter((source) => !source.next && !source.error).length} of ${plural(sources.length, "topic")} finished`}
        </span>
      </div>
    </Panel>
  );
}
