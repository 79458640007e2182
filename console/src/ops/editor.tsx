import { ListChecks } from "lucide";
import { useRef, useState } from "preact/hooks";
import { url, type ApiError } from "../api/client";
import { useAction } from "../api/hooks";
import { plural } from "../lib/format";
import { href } from "../lib/router";
import { sentence } from "../lib/text";
import { Button, Empty, ErrorNotice, LinkButton, Notice, Page, Panel } from "../ui";
import { resourceLink } from "./model";
import { Message, Requires } from "./parts";
import { changesNothing, Effects, submit, type Plan } from "./plan";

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
          <Editor initial={example} onApplied={setApplied} />
        )}
      </Requires>
    </Page>
  );
}

/** Splits a validation error into its problems. It returns none unless the error names a line. */
function problemsOf(error: ApiError | undefined): { line?: number; text: string }[] {
  const problems = (error?.message.split("\n") ?? []).map((text) => {
    const [, line, rest] = /^line (\d+): (.*)$/.exec(text) ?? [];
    return rest === undefined ? { text } : { line: Number(line), text: rest };
  });
  return problems.some((problem) => problem.line) ? problems : [];
}

interface EditorProps {
  initial: string;
  /** A warning above the editor. */
  warning?: string;
  onApplied: (plan: Plan) => void;
  onCancel?: () => void;
}

/** Edits YAML. Only text that has passed a dry run can be applied, and only if no resource has changed since. */
export function Editor({ initial, warning, onApplied, onCancel }: EditorProps) {
  const [text, setText] = useState(initial);
  const [force, setForce] = useState(false);
  const area = useRef<HTMLTextAreaElement>(null);
  const post = (yaml: string, query: object) => submit(url("/v1/resources", query), yaml, "application/yaml");
  const check = useAction(async (_, yaml: string, force: boolean) => ({ yaml, force, plan: await post(yaml, { dry_run: true, force }) }));
  const apply = useAction(async (_, yaml: string, expect: number) => onApplied(await post(yaml, { expect, force })));

  const plan = check.result?.yaml === text && check.result.force === force && !apply.error ? check.result.plan : undefined;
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
      {warning && <Notice tone="warning">{warning}</Notice>}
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
              onInput={(event) => setText(event.currentTarget.value)}
              onKeyDown={(event) => event.key === "Enter" && (event.ctrlKey || event.metaKey) && dryRun()}
            />
          </div>
          <div class="editor-foot">
            {onCancel && <Button onClick={onCancel}>Cancel</Button>}
            <Button variant={plan ? undefined : "primary"} icon={ListChecks} busy={check.pending} onClick={dryRun}>
              Dry run
            </Button>
            <Button variant={plan && "primary"} busy={apply.pending} disabled={plan ? changesNothing(plan) && "There is nothing to apply." : "Do a dry run first."} onClick={() => plan && apply.run(text, plan.change)}>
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
          ) : (
            <ErrorNotice error={error} />
          )}
          {(force || error?.message.includes("--force")) && (
            <label class="inline">
              <input type="checkbox" checked={force} onChange={(event) => setForce(event.currentTarget.checked)} />
              Apply even if a check fails (--force)
            </label>
          )}
          {plan && <Effects plan={plan} />}
          {!plan && !error && (
            <Empty icon={ListChecks} title={check.result ? "The definition has changed since the dry run" : "No dry run yet"}>
              <p>A dry run validates the definition, tests its connections and shows what would change.</p>
            </Empty>
          )}
        </Panel>
      </div>
    </>
  );
}
