import { ListFilter, Search, X } from "lucide";
import { useLayoutEffect, useState } from "preact/hooks";
import { useGet } from "../api/hooks";
import { hrefWith, navigate, topicLink, type Route } from "../lib/router";
import { timeZone } from "../lib/settings";
import { formatTags, parseTags } from "../lib/tags";
import { Button, Suggestions } from "../ui";
import type { Filter } from "./feed";
import { formatTimeInput, parseTimeInput, timeHelp } from "./timeinput";

const fields = [
  { name: "where", label: "Where", example: "e.g. data.total > 100" },
  { name: "prefix", label: "Key prefix", example: "" },
  { name: "type", label: "Type", example: "" },
  { name: "tag", label: "Tags", example: "e.g. eu, gift" },
  { name: "from", label: "From", example: "e.g. -2h" },
  { name: "to", label: "To", example: "now" },
] as const;

const isTime = (name: string) => name === "from" || name === "to";

/** Returns the filter in a route, which has a parameter for each tag. */
export function filterOf({ query }: Route): Filter {
  const textOf = (name: string) => (name === "tag" ? formatTags(query.getAll(name)) : query.get(name));
  return Object.fromEntries(fields.flatMap(({ name }) => (textOf(name) ? [[name, textOf(name)]] : [])));
}

/** Edits the filter in the route. */
export function Filters({ topic, filter, invalid }: { topic: string; filter: Filter; invalid?: string }) {
  const [edits, setEdits] = useState<Filter>({});
  const [badTime, setBadTime] = useState<string>();
  const [expanded, setExpanded] = useState(false);
  const [wantsTypes, setWantsTypes] = useState(false);
  const types = useGet("/v1/topics/{topic}/types", wantsTypes ? { topic } : null).data?.types;
  useLayoutEffect(() => {
    setEdits({});
    setBadTime(undefined);
  }, [JSON.stringify(filter), timeZone.value]);

  const apply = (event: Event) => {
    event.preventDefault();
    const changed: Filter = {};
    for (const { name } of fields) {
      const text = name === "prefix" ? edits[name] : edits[name]?.trim();
      if (text === undefined) continue;
      const blank = text === "" || (name === "to" && text === "now");
      changed[name] = blank ? undefined : isTime(name) ? parseTimeInput(text) : text;
      if (!blank && changed[name] === undefined) return setBadTime(name);
    }
    setBadTime(undefined);
    navigate(hrefWith({ ...changed, tag: parseTags(edits.tag ?? filter.tag), key: undefined, rev: undefined, tab: undefined }));
  };
  const active = Object.keys(filter).length;
  return (
    <form class={`toolbar filters ${expanded ? "expanded" : ""}`} role="search" onSubmit={apply}>
      {fields.map(({ name, label, example }) => (
        <label key={name} class={`filter filter-${name}`}>
          <span class="label">{label}</span>
          <input
            class="mono"
            placeholder={example}
            spellcheck={false}
            autocomplete="off"
            autocapitalize="off"
            list={name === "type" ? "event-types" : undefined}
            aria-invalid={name === badTime || name === invalid || undefined}
            value={edits[name] ?? (isTime(name) ? formatTimeInput(filter[name] ?? "") : (filter[name] ?? ""))}
            onInput={({ currentTarget: { value } }) => setEdits((old) => ({ ...old, [name]: value }))}
            onFocus={() => name === "type" && setWantsTypes(true)}
          />
        </label>
      ))}
      <Suggestions id="event-types" values={types?.map(({ type }) => type)} />
      <div class="filter-actions">
        <span class="filter-toggle">
          <Button icon={ListFilter} pressed={expanded} onClick={() => setExpanded(!expanded)}>
            <span class="visually-hidden">More filters </span>
            {active > 0 && active}
          </Button>
        </span>
        <Button submit icon={Search} label="Search" />
        {active > 0 && <Button variant="quiet" icon={X} label="Reset the search" onClick={() => navigate(topicLink(topic))} />}
      </div>
      {badTime && (
        <p class="field-note error" role="alert">
          {timeHelp}
        </p>
      )}
    </form>
  );
}
