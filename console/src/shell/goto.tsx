import { Search } from "lucide";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { get } from "../api/client";
import { useGet, useQuery } from "../api/hooks";
import { useCan } from "../api/session";
import { href, navigate, streamLink, topicLink } from "../lib/router";
import { keyLabel } from "../lib/text";
import { Icon } from "../ui";
import { views } from "./views";

interface Target {
  kind: string;
  label: string;
  href: string;
}

const maxTargets = 12;

/** The go-to box. The keys / and Ctrl-K open it. */
export function GoTo() {
  const [open, setOpen] = useState(false);
  useLayoutEffect(() => {
    const shortcut = (event: KeyboardEvent) => {
      const typing = (event.target as Element).matches("input:not([type=range]), textarea, select");
      const pressed = event.ctrlKey || event.metaKey ? event.key === "k" : event.key === "/" && !typing;
      if (!pressed || document.querySelector("dialog[open]")) return;
      event.preventDefault();
      setOpen(true);
    };
    addEventListener("keydown", shortcut);
    return () => removeEventListener("keydown", shortcut);
  }, []);
  return (
    <>
      <button type="button" class="button goto-button" aria-label="Go to…" aria-keyshortcuts="/" onClick={() => setOpen(true)}>
        <Icon icon={Search} />
        <span class="wide-only">Go to…</span>
        <kbd class="wide-only" aria-hidden="true">
          /
        </kbd>
      </button>
      {open && <Palette onClose={() => setOpen(false)} />}
    </>
  );
}

/** Returns the views, topics and flows whose names contain the text, or the streams for "topic/key", and then a search for it. */
function useTargets(text: string): Target[] {
  const [name = "", ...rest] = text.split("/");
  const key = rest.length > 0 ? rest.join("/") : undefined;
  const topics = useGet("/v1/topics", { limit: 10000 }).data?.topics ?? [];
  const flows = useGet("/v1/flows", useCan({ action: "observe" }) ? {} : null).data;
  const known = key !== undefined && topics.some((topic) => topic.name === name);
  const streams = useQuery(known ? text : null, (signal) => get("/v1/topics/{topic}/streams", { topic: name, prefix: key, limit: maxTargets }, { signal }));

  const search = text.trim() ? [{ kind: "Text search", label: text.trim(), href: href(["search"], { text: text.trim() }) }] : [];
  if (key !== undefined) {
    const keys = streams.data?.streams.map((stream) => stream.key) ?? (name ? [key] : []);
    return keys.map((one) => ({ kind: "Stream", label: `${name}/${keyLabel(one)}`, href: streamLink(name, one) })).concat(search);
  }
  const position = (target: Target) => target.label.toLowerCase().indexOf(text.trim().toLowerCase());
  return [
    ...views.map((view) => ({ kind: "Page", label: view.label, href: href([view.path]) })),
    ...topics.map((topic) => ({ kind: "Topic", label: topic.name, href: topicLink(topic.name) })),
    ...(flows?.subscriptions ?? []).map((flow) => ({ kind: "Subscription", label: flow.name, href: href(["flows"], { subscription: flow.name }) })),
    ...(flows?.sources ?? []).map((flow) => ({ kind: "Source", label: flow.name, href: href(["flows"], { source: flow.name }) })),
  ]
    .filter((target) => position(target) >= 0)
    .sort((a, b) => position(a) - position(b))
    .slice(0, maxTargets)
    .concat(search);
}

function Palette({ onClose }: { onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [text, setText] = useState("");
  const [index, setIndex] = useState(0);
  const targets = useTargets(text);
  const active = Math.min(index, targets.length - 1);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  useEffect(() => setIndex(0), [text]);

  const go = (target: Target | undefined) => {
    if (!target) return;
    dialog.current?.close();
    // Closing restores the focus, which may be on the link to the previous view.
    document.querySelector<HTMLElement>(".top-nav :focus")?.blur();
    navigate(target.href);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: targets.length - 1 }[event.key];
    if (event.key === "Enter") go(targets[active]);
    else if (step !== undefined) setIndex((active + step) % targets.length || 0);
    else return;
    event.preventDefault();
  };
  return (
    <dialog class="dialog palette" ref={dialog} aria-label="Go to" onClose={onClose} onClick={(event) => event.target === dialog.current && dialog.current?.close()}>
      <div class="palette-input">
        <Icon icon={Search} />
        <input
          type="text"
          role="combobox"
          aria-label="Go to"
          aria-expanded
          aria-controls="targets"
          aria-activedescendant={`target-${active}`}
          placeholder="Topic, topic/key, flow, or any text"
          spellcheck={false}
          autocapitalize="off"
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
          onKeyDown={onKeyDown}
        />
      </div>
      <div id="targets" role="listbox" aria-label="Results">
        {targets.map((target, at) => (
          <div key={target.href} id={`target-${at}`} role="option" aria-selected={at === active} onClick={() => go(target)} onPointerMove={() => setIndex(at)}>
            <span class="truncate">{target.label}</span> <span class="label">{target.kind}</span>
          </div>
        ))}
      </div>
    </dialog>
  );
}
