import { Lock, Pause } from "lucide";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Action } from "../api/hooks";
import { describeNeed, useCan } from "../api/session";
import { visible } from "../lib/text";
import { Badge, Button, Dialog, Empty, ErrorNotice, Field, Panel } from "../ui";
import type { Health } from "./model";

export function Status({ health }: { health: Health }) {
  return (
    <Badge tone={health.tone} icon={health.label === "Paused" ? Pause : undefined}>
      {health.label}
    </Badge>
  );
}

/** Shows a message of the server, in which commands are enclosed in backticks. */
export function Message({ text }: { text: string }) {
  return <>{text.replace(/[^\n]+/g, visible).split(/`([^`]+)`/).map((part, index) => (index % 2 ? <code key={index}>{part}</code> : part))}</>;
}

/** Renders its children only if the caller has a permission for the whole cluster. */
export function Requires({ action, children }: { action: "observe" | "admin"; children: ComponentChildren }) {
  if (useCan({ action })) return <>{children}</>;
  return (
    <Panel>
      <Empty icon={Lock} title="Not permitted">
        <p>{describeNeed({ action })}</p>
      </Empty>
    </Panel>
  );
}

/** A titled part of a side panel. */
export function Section({ title, action, children }: { title: string; action?: ComponentChildren; children: ComponentChildren }) {
  return (
    <div class="section">
      <div class="section-head">
        <h3>{title}</h3>
        {action}
      </div>
      {children}
    </div>
  );
}

interface ConfirmProps {
  title: string;
  /** The label of the confirming button. */
  verb: string;
  action: Action<[], unknown>;
  danger?: boolean;
  /** A name that the user must type. */
  typed?: string;
  /** Disables the confirming button. A string is shown as the reason. */
  disabled?: boolean | string;
  onClose: () => void;
  children: ComponentChildren;
}

/** Asks before running an action. It closes when the action succeeds, and otherwise shows the error. */
export function Confirm({ title, verb, action, danger, typed, disabled, onClose, children }: ConfirmProps) {
  const [text, setText] = useState("");
  const blocked = disabled || (typed !== undefined && text !== typed && `Type ${typed} to confirm.`);
  return (
    <Dialog
      title={title}
      onClose={onClose}
      outcome={action.error && <ErrorNotice error={action.error} />}
      onSubmit={async () => !blocked && (await action.run()) && onClose()}
      footer={
        <>
          <Button onClick={onClose}>Cancel</Button>
          <Button submit variant={danger ? "danger" : "primary"} busy={action.pending} disabled={blocked}>
            {verb}
          </Button>
        </>
      }
    >
      {children}
      {typed !== undefined && <Field label={`Type ${typed} to confirm`} value={text} onInput={setText} />}
    </Dialog>
  );
}
