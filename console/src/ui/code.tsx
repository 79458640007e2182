import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import { align, diffJson } from "../lib/diff";
import { plural } from "../lib/format";
import { jsonLines, type JsonLine } from "../lib/json";
import { visible } from "../lib/text";
import { Button, CopyButton } from "./button";
import { Segmented } from "./form";

const pageLines = 500;
const pageCharacters = 4000;
const maxIndent = 20;

/** Shows the start of a long text, and more on request. */
export function LongText({ text }: { text: string }) {
  const [limit, setLimit] = useState(pageCharacters);
  return (
    <>
      {text.slice(0, limit).replace(/[^\n\t]+/g, visible)}
      {text.length > limit && (
        <button type="button" class="more" onClick={() => setLimit(limit * 4)}>
          … {plural(text.length - limit, "more character")}
        </button>
      )}
    </>
  );
}

function Line({ change, depth = 0, children }: { change?: JsonLine["change"]; depth?: number; children: ComponentChildren }) {
  const Tag = change === "added" ? "ins" : change === "removed" ? "del" : "div";
  return (
    <Tag class="line" style={{ "--depth": Math.min(depth, maxIndent) }}>
      {children}
    </Tag>
  );
}

const tokenClass = (value: string) => (value[0] === '"' ? "json-string" : /^[-\dtfn]/.test(value) ? "json-literal" : "muted");

/** Renders lines a page at a time. It starts again when the generator function changes. */
function JsonLines({ generate, diff }: { generate: () => Iterable<JsonLine>; diff?: boolean }) {
  const [limit, setLimit] = useState(pageLines);
  const lines = useMemo(() => {
    const list: JsonLine[] = [];
    for (const line of generate()) if (list.push(line) > limit) break;
    return list;
  }, [generate, limit]);
  return (
    <div class={`code ${diff ? "diff" : ""}`}>
      {lines.slice(0, limit).map((line, index) => (
        <Line key={index} change={line.change} depth={line.depth}>
          {line.name && (
            <>
              <LongText text={line.name} />
              <span class="muted">: </span>
            </>
          )}
          <span class={tokenClass(line.value)}>
            <LongText text={line.value} />
          </span>
          {line.comma && <span class="muted">,</span>}
          {line.note && <span class="line-note"> {line.note}</span>}
        </Line>
      ))}
      {lines.length > limit && <Button onClick={() => setLimit(limit * 4)}>Show more lines</Button>}
    </div>
  );
}

/** Shows indented JSON. Use jsonText to get the text of a value. */
export function JsonView({ text }: { text: string }) {
  return <JsonLines generate={useMemo(() => () => jsonLines(text), [text])} />;
}

/** Shows the differences between two JSON texts. With collapse, unchanged parts are summarized. */
export function JsonDiff({ before, after, collapse = false }: { before?: string; after?: string; collapse?: boolean }) {
  return <JsonLines diff generate={useMemo(() => () => diffJson(before, after, collapse), [before, after, collapse])} />;
}

/** Shows the differences between two texts, line by line. */
export function TextDiff({ before, after }: { before: string; after: string }) {
  const split = (text: string) => (text ? text.replace(/\n$/, "").split("\n") : []);
  const pairs = useMemo(() => align(split(before), split(after), (line) => line), [before, after]);
  return (
    <div class="code diff">
      {pairs.map(([old, current], index) => (
        <Line key={index} change={old === undefined ? "added" : current === undefined ? "removed" : undefined}>
          <LongText text={current ?? old ?? ""} />
        </Line>
      ))}
    </div>
  );
}

/** Shows plain text, such as YAML. */
export function TextView({ text }: { text: string }) {
  return (
    <div class="code">
      <div class="line plain">
        <LongText text={text} />
      </div>
    </div>
  );
}

/** A command to copy. Build it with useGesta. With curl, the user can choose between the two. */
export function Command({ gesta, curl }: { gesta: string | undefined; curl?: string }) {
  const [tool, setTool] = useState<"gesta" | "curl">("gesta");
  const text = tool === "curl" && curl ? curl : (gesta ?? curl);
  if (text === undefined) return <p class="label">There is no equivalent command, because a command-line argument cannot contain a NUL character.</p>;
  const tools = [
    ["gesta", "gesta"],
    ["curl", "curl"],
  ] as const;
  return (
    <div class="command">
      {gesta && curl && (
        <div class="command-head">
          <span class="label">Equivalent command</span>
          <Segmented label="Command-line tool" value={tool} options={tools} onChange={setTool} />
        </div>
      )}
      <div class="command-line">
        <code>
          <LongText text={text} />
        </code>
        <CopyButton variant="quiet" label="Copy command" text={text} />
      </div>
    </div>
  );
}
