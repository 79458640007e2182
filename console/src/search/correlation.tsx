import { formatDuration } from "../lib/format";
import { streamLink } from "../lib/router";
import { keyLabel, visible } from "../lib/text";
import { byRecordedTime, eventIdentity, preview, type RecordedEvent } from "../topics/events";
import { Time } from "../ui";
import { ScanPanel } from "./coverage";
import { useScan } from "./scan";
import { eventSearch, type Scope } from "./sources";

const label = (event: RecordedEvent) => `${event.topic}/${keyLabel(event.key)} #${event.revision}`;

/** The events with one correlation ID, from all topics and shards, oldest first. */
export function CorrelationTimeline({ scope, id }: { scope: Scope; id: string }) {
  // A JSON string is also a string literal of the expression language.
  const scan = useScan(eventSearch(scope, { where: `metadata.correlation_id == ${JSON.stringify(id)}` }));
  const events = scan.results.toSorted(byRecordedTime);
  const byId = new Map(events.map((event) => [event.id, event]));
  return (
    <ScanPanel title="Timeline" noun="event" scan={scan}>
      <ol class="trace">
        {events.map((event, index) => {
          const previous = events[index - 1];
          const cause = byId.get(event.metadata?.causation_id ?? "");
          return (
            <li key={eventIdentity(event)}>
              <div class="trace-time muted">
                <Time value={event.recorded_time} style="precise" />
                {previous && <span class="label">+{formatDuration((Date.parse(event.recorded_time) - Date.parse(previous.recorded_time)) / 1000)}</span>}
              </div>
              <div class="trace-event">
                <div class="inline">
                  <strong class="truncate">{visible(event.type)}</strong>
                  <a class="mono truncate" href={streamLink(event.topic, event.key, event.revision)}>
                    {label(event)}
                  </a>
                  {cause && cause !== event && <span class="label truncate">caused by {label(cause)}</span>}
                </div>
                <div class="mono muted truncate">{preview(event)}</div>
              </div>
            </li>
          );
        })}
      </ol>
    </ScanPanel>
  );
}
