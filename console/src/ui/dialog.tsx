import { X } from "lucide";
import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { useClusterName } from "../api/session";
import { Button } from "./button";

interface DialogProps {
  title: string;
  /** Without it, the dialog cannot be dismissed. */
  onClose?: () => void;
  /** Called by a submit button, by Enter in a field, and by Ctrl-Enter. */
  onSubmit?: () => unknown;
  footer?: ComponentChildren;
  /** The result of the dialog's action. It stays in view above the footer. */
  outcome?: ComponentChildren;
  wide?: boolean;
  /** The dialog contains unsaved input, so Escape does not close it. */
  unsaved?: boolean;
  children: ComponentChildren;
}

/** A modal dialog, which is open while it is rendered. It shows the cluster's name, and focuses its first field. */
export function Dialog({ title, onClose, onSubmit, footer, outcome, wide, unsaved, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  const cluster = useClusterName();
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    (element?.querySelector<HTMLElement>("[autofocus]") ?? element?.querySelector<HTMLElement>("input, textarea, select"))?.focus();
    return () => element?.close();
  }, []);
  return (
    <dialog
      class={`dialog ${wide ? "wide" : ""}`}
      ref={dialog}
      aria-labelledby={id}
      onCancel={(event) => {
        event.preventDefault();
        onClose?.();
      }}
      onKeyDown={(event) => {
        // Browsers close a dialog on the second Escape even if its cancel event is prevented.
        if (event.key === "Escape" && (!onClose || unsaved)) event.preventDefault();
        if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) event.currentTarget.querySelector<HTMLElement>("[type=submit]")?.click();
      }}
    >
      <form
        onSubmit={(event) => {
          event.preventDefault();
          onSubmit?.();
        }}
      >
        <div class="dialog-head">
          <h2 id={id}>{title}</h2>
          {cluster && <span class="cluster-name">{cluster}</span>}
          {onClose && <Button variant="quiet" icon={X} label="Close dialog" onClick={onClose} />}
        </div>
        <div class="dialog-body">{children}</div>
        {outcome && <div class="dialog-outcome">{outcome}</div>}
        {footer && <div class="dialog-foot">{footer}</div>}
      </form>
    </dialog>
  );
}
