import { CircleCheck, CircleDashed, CircleX, Compass, Inbox, Info, Lock, RefreshCw, TriangleAlert, type IconNode } from "lucide";
import type { ComponentChildren } from "preact";
import type { ApiError } from "../api/client";
import type { Loaded } from "../api/hooks";
import { sentence, visible } from "../lib/text";
import { Button, LinkButton } from "./button";
import { Icon } from "./icon";
import { Page, Panel } from "./layout";

export type Tone = "ok" | "warning" | "error" | "info" | "neutral";

export const toneIcons: Record<Tone, IconNode> = { ok: CircleCheck, warning: TriangleAlert, error: CircleX, info: Info, neutral: CircleDashed };

/** A status, always as an icon and a word. */
export function Badge({ tone, icon, children }: { tone: Tone; icon?: IconNode; children: ComponentChildren }) {
  return (
    <span class={`badge tone-${tone}`}>
      <Icon icon={icon ?? toneIcons[tone]} />
      {children}
    </span>
  );
}

/** A message in a box, such as a warning or the outcome of a write. */
export function Notice({ tone, action, children }: { tone: Tone; action?: ComponentChildren; children: ComponentChildren }) {
  return (
    <div class={`notice tone-${tone}`} role={tone === "error" ? "alert" : "status"}>
      <Icon icon={toneIcons[tone]} />
      <div class="notice-text">{children}</div>
      {action}
    </div>
  );
}

/** Shows a problem's detail and code. It shows nothing without an error. */
export function ErrorNotice({ error, retry }: { error: ApiError | undefined; retry?: () => unknown }) {
  if (!error) return null;
  const action = retry && error.code !== "invalid" && (
    <Button icon={RefreshCw} onClick={retry}>
      Retry
    </Button>
  );
  return (
    <Notice tone="error" action={action}>
      {sentence(error.message.split("\n").map(visible).join("\n"))} <code class="error-code">{error.code}</code>
    </Notice>
  );
}

/** Placeholder rows. They appear after 200 ms, so that a fast response causes no flicker. */
export function Loading({ rows = 4 }: { rows?: number }) {
  return (
    <div class="loading" role="progressbar" aria-label="Loading">
      {Array.from({ length: rows }, (_, index) => (
        <div key={index} />
      ))}
    </div>
  );
}

export function Empty({ icon = Inbox, title, children }: { icon?: IconNode; title: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <Icon icon={icon} />
      <p class="empty-title">{title}</p>
      {children}
    </div>
  );
}

/** Explains why there is no data: a missing permission, or an error with a retry. */
export function Failure({ error, retry }: { error: ApiError; retry?: () => unknown }) {
  if (error.code !== "forbidden" && error.code !== "unauthenticated") return <ErrorNotice error={error} retry={retry} />;
  return (
    <Empty icon={Lock} title="Not permitted">
      <p>{sentence(visible(error.message))}</p>
    </Empty>
  );
}

/** Renders a query's data, or its loading or error state. If a refresh fails, the old data stays. */
export function Async<T>({ query, rows, children }: { query: Loaded<T>; rows?: number; children: (data: T) => ComponentChildren }) {
  const { data, error, refresh } = query;
  if (data === undefined) return error ? <Failure error={error} retry={refresh} /> : <Loading rows={rows} />;
  const reportedByShell = error?.code === "unreachable" || error?.code === "unauthenticated";
  return (
    <>
      {!reportedByShell && <ErrorNotice error={error} retry={refresh} />}
      {children(data)}
    </>
  );
}

export function NotFound() {
  return (
    <Page title="Page not found">
      <Panel>
        <Empty icon={Compass} title="The console has no page at this address">
          <LinkButton href="#/">Go to the start page</LinkButton>
        </Empty>
      </Panel>
    </Page>
  );
}
