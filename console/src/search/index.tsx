import { Search as SearchIcon, Waypoints } from "lucide";
import { Fragment } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { useGet } from "../api/hooks";
import { useCan, useSession } from "../api/session";
import { href, navigate, useRoute } from "../lib/router";
import { timeZone } from "../lib/settings";
import { formatTimeInput, parseTimeInput, timeHelp } from "../topics/timeinput";
import { Button, Empty, NotFound, Page, Panel, Suggestions, Tabs } from "../ui";
import { CorrelationTimeline } from "./correlation";
import "./search.css";
import { EventMatches, StateMatches } from "./text";

const modes = {
  text: { label: "Text", param: "text", example: "e.g. ann@example.org", icon: SearchIcon, title: "Find any text in events and entities", help: "The text is matched literally, regardless of case, in keys, data, metadata and current states." },
  correlation: { label: "Correlation ID", param: "id", example: "e.g. checkout-17", icon: Waypoints, title: "Follow one request through all topics", help: "The timeline has every event whose metadata has this correlation_id." },
};

export function Search() {
  const { path, query } = useRoute();
  const { identity } = useSession();
  const readsAll = useCan({ action: "read", topic: "*" });
  const [runs, setRuns] = useState(0);
  const correlating = path[1] === "correlation";
  if (path[1] !== undefined && !correlating) return <NotFound />;

  const mode = correlating ? modes.correlation : modes.text;
  const [value = "", topic, from] = [mode.param, "topic", "from"].map((name) => query.get(name) || undefined);
  const scope = { identity, topic, from };
  const submit = (fields: Fields) => {
    setRuns(runs + 1);
    navigate(href(path, { [mode.param]: fields.value || undefined, topic: fields.topic || undefined, from: fields.from || undefined }));
  };
  return (
    <Page title="Search" meta={!readsAll && "Only in the topics that you may read"}>
      <Tabs
        label="Search by"
        tabs={[
          { label: modes.text.label, href: href(["search"], { topic, from }), current: !correlating },
          { label: modes.correlation.label, href: href(["search", "correlation"], { topic, from }), current: correlating },
        ]}
      />
      <Panel flush>
        <Form key={mode.param} mode={mode} applied={{ value, topic: topic ?? "", from: from ?? "" }} onSubmit={submit} />
        {value === "" && (
          <Empty icon={mode.icon} title={mode.title}>
            <p>{mode.help}</p>
          </Empty>
        )}
      </Panel>
      <Fragment key={JSON.stringify([mode.param, value, topic, from, runs, identity?.permissions])}>
        {value !== "" && correlating && <CorrelationTimeline scope={scope} id={value} />}
        {value !== "" && !correlating && <StateMatches scope={scope} text={value} />}
        {value !== "" && !correlating && <EventMatches scope={scope} text={value} />}
      </Fragment>
    </Page>
  );
}

type Fields = Record<"value" | "topic" | "from", string>;

function Form({ mode, applied, onSubmit }: { mode: typeof modes.text; applied: Fields; onSubmit: (fields: Fields) => void }) {
  const [edits, setEdits] = useState<Partial<Fields>>({});
  const [badTime, setBadTime] = useState(false);
  const topics = useGet("/v1/topics", { limit: 1000 }).data?.topics;
  useLayoutEffect(() => setEdits({}), [JSON.stringify(applied), timeZone.value]);
  const shown = { ...applied, from: formatTimeInput(applied.from), ...edits };

  const submit = (event: Event) => {
    event.preventDefault();
    const from = shown.from.trim() && parseTimeInput(shown.from.trim());
    setBadTime(from === undefined);
    if (from !== undefined) onSubmit({ value: edits.value?.trim().toWellFormed() ?? applied.value, topic: shown.topic.trim(), from });
  };
  const field = (name: keyof Fields, label: string, placeholder: string) => (
    <label class={`filter search-${name}`}>
      <span class="label">{label}</span>
      <input
        class="mono"
        placeholder={placeholder}
        spellcheck={false}
        autocomplete="off"
        autocapitalize="off"
        list={name === "topic" ? "topics" : undefined}
        aria-invalid={(name === "from" && badTime) || undefined}
        value={shown[name]}
        onInput={({ currentTarget: { value } }) => setEdits((old) => ({ ...old, [name]: value }))}
      />
    </label>
  );
  return (
    <form class="toolbar search-form" role="search" onSubmit={submit}>
      {field("value", mode.label, mode.example)}
      {field("topic", "Topic", "all")}
      {field("from", "Events from", "e.g. -7d")}
      <Suggestions id="topics" values={topics?.map(({ name }) => name)} />
      <Button submit variant="primary" icon={SearchIcon}>
        Search
      </Button>
      {badTime && (
        <p class="field-note error" role="alert">
          {timeHelp}
        </p>
      )}
    </form>
  );
}
