import { ListChecks } from "lucide";
import { useRef, useState } from "preact/hooks";
import { url } from "../api/client";
import { useAction } from "../api/hooks";
import { plural } from "../lib/format";
import { href } from "../lib/router";
import { sentence } from "../lib/text";
import { Button, Empty, ErrorNotice, LinkButton, Notice, Page, Panel, TextDiff } from "../ui";
import { drafts } from "./drafts";
import { resourceLink } from "./model";
import { Message, Requires } from "./parts";
import { changesNothing, Effects, submit, type Plan } from "./plan";
import { canForce, problemsOf } from "./wiretext";

export const crumbs = [{ label: "Resources", href: href(["resources"]) }];

const example = `# Separate several resources with a line of three dashes.
kind: subscription
name: order-hook
topic: orders
to:
  http:
    url: https://shop.example.org/hooks/orders
`;

export function NewResources() {
  const [applied, setApplied] = useState<Plan>();
  return (
    <Page title="Apply YAML" crumbs={crumbs}>
      <Requires action="admin">
        {applied ? (
          <Panel title="Result" actions={<Button onClick={() => setApplied(undefined)}>Apply more</Button>}>
            <Notice tone="ok">Applied {plural(applied.effects.length, "resource")}.</Notice>
            <Effects plan={applied} applied />
            <div class="inline">
              {applied.effects.map(({ kind, name }) => (
                <LinkButton key={`${kind}/${name}`} href={resourceLink(kind, name)}>
                  Open {name}
                </LinkButton>
              ))}
            </div>
          </Panel>
        ) : (
          <Editor id="new" initial={example} onApplied={setApplied} />
        )}
      </Requires>
    </Page>
  );
}

interface EditorProps {
  /** The key of the draft. */
  id: string;
  initial: string;
  /** Loads the stored definition, to detect a change since the editor opened. */
  load?: () => Promise<string>;
  onApplied: (plan: Plan) => void;
  onCancel?: () => void;
}

/** Edits YAML. Only text that has passed a dry run can be applied, and only if no resource has changed since. */
export function Editor({ id, initial: opened, load, onApplied, onCancel }: EditorProps) {
  const [{ initial, text }, setDraft] = useState(drafts.get(id) ?? { initial: opened, text: opened });
  const [replaced, setReplaced] = useState<{ before: string; after: string }>();
  const edit = (draft: { initial: string; text: string }) => {
    setDraft(draft);
    if (draft.text === draft.initial) drafts.delete(id);
    else drafts.set(id, draft);
  };
  const [force, setForce] = useState(false);
  const area = useRef<HTMLTextAreaElement>(null);
  const post = (yaml: string, query: object) => submit(url("/v1/resources", query), yaml, "application/yaml");
  // The stored definition is loaded after the dry run, so that any later change makes the apply fail with a conflict.
  const check = useAction(async (_, yaml: string, force: boolean) => ({ yaml, force, plan: await post(yaml, { dry_run: true, force }), stored: await load?.() }));
  const apply = useAction(async (_, yaml: string, expect: number) => {
    const applied = await post(yaml, { expect, force });
    drafts.delete(id);
    onApplied(applied);
  });

  const stored = check.result?.stored ?? initial;
  const outdated = stored !== initial;
  const reload = () => {
    setReplaced(text === initial ? replaced : { before: initial, after: text });
    edit({ initial: stored, text: stored });
    check.reset();
  };
  const plan = check.result?.yaml === text && check.result.force === force && !apply.error && !outdated ? check.result.plan : undefined;
  const error = apply.error ?? check.error;
  const problems = problemsOf(error);
  const lines = text.split("\n");
  const dryRun = () => (apply.reset(), check.run(text, force));
  const select = (line: number) => {
    const start = lines.slice(0, line - 1).reduce((offset, before) => offset + before.length + 1, 0);
    area.current?.focus();
    area.current?.setSelectionRange(start, start + (lines[line - 1]?.length ?? 0));
  };

  return (
    <>
      {outdated && (
        <Notice tone="warning" action={<Button onClick={reload}>Reload resource</Button>}>
          Someone changed this resource after you opened it. Reload it, and apply your edit again.
        </Notice>
      )}
      <div class="columns">
        <Panel title="Definition" flush>
          <div class="editor">
            <div class="editor-lines" aria-hidden="true">
              {lines.map((_, index) => (
                <div key={index} class={problems.some((problem) => problem.line === index + 1) ? "tone-error" : undefined}>
                  {index + 1}
                </div>
              ))}
            </div>
            <textarea
              ref={area}
              class="mono"
              aria-label="YAML"
              aria-invalid={problems.length > 0 || undefined}
              wrap="off"
              spellcheck={false}
              autocapitalize="off"
              rows={Math.max(16, lines.length + 1)}
              value={text}
              onInput={(event) => edit({ initial, text: event.currentTarget.value })}
              onKeyDown={(event) => event.key === "Enter" && (event.ctrlKey || event.metaKey) && dryRun()}
            />
          </div>
          <div class="editor-foot">
            {onCancel && <Button onClick={() => (drafts.delete(id), onCancel())}>Cancel</Button>}
            <Button variant={plan ? undefined : "primary"} icon={ListChecks} busy={check.pending} onClick={dryRun}>
              Dry run
            </Button>
            <Button variant={plan && "primary"} busy={apply.pending} disabled={plan ? changesNothing(plan) && "There is nothing to apply." : outdated ? "Reload the resource first." : "Do a dry run first."} onClick={() => plan && apply.run(text, plan.change)}>
              Apply
            </Button>
          </div>
        </Panel>
        <Panel title="Dry run" meta={plan && "Nothing has been applied yet"}>
          {problems.length > 0 ? (
            <Notice tone="error">
              {problems.map(({ line, text }, index) => (
                <p key={index}>
                  {line && (
                    <button type="button" class="line-link" onClick={() => select(line)}>
                      Line {line}
                    </button>
                  )}{" "}
                  <Message text={line ? text : sentence(text)} />
                </p>
              ))}
            </Notice>
          ) : apply.error?.code === "conflict" && apply.error.details.actual !== undefined ? (
            <Notice tone="error">Nothing was applied, because resources changed after the dry run. Do another dry run, and then apply again.</Notice>
          ) : (
            <ErrorNotice error={error} />
          )}
          {(force || canForce(error)) && (
            <label class="inline">
              <input type="checkbox" checked={force} onChange={(event) => setForce(event.currentTarget.checked)} />
              Apply even if a check fails (--force)
            </label>
          )}
          {plan && <Effects plan={plan} />}
          {outdated && (
            <>
              <p>The stored definition has changed as follows:</p>
              <TextDiff before={initial} after={stored} />
            </>
          )}
          {!plan && !error && !outdated && (
            <Empty icon={ListChecks} title={check.result ? "The definition has changed since the dry run" : "No dry run yet"}>
              <p>A dry run validates the definition, tests its connections and shows what would change.</p>
            </Empty>
          )}
        </Panel>
      </div>
      {replaced && (
        <Panel title="Your edit before the reload" flush>
          <TextDiff {...replaced} />
        </Panel>
      )}
    </>
  );
}
