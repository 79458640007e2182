import { Check, Copy, LoaderCircle, Lock, type IconNode } from "lucide";
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { describeNeed, permits, useSession, type Need } from "../api/session";
import { Icon } from "./icon";

interface Look {
  /** A screen has at most one primary button. */
  variant?: "primary" | "danger" | "quiet";
  icon?: IconNode;
  /** The accessible name and the tooltip of a button without text. */
  label?: string;
  children?: ComponentChildren;
}

interface ButtonProps extends Look {
  onClick?: () => unknown;
  /** Submits the enclosing form or dialog. */
  submit?: boolean;
  /** Without this permission, the button is disabled and names the permission. */
  needs?: Need;
  /** Disables the button. A string is shown as the reason. */
  disabled?: boolean | string;
  busy?: boolean;
  pressed?: boolean;
}

const classOf = ({ variant, children }: Look) => `button ${variant ?? ""} ${children ? "" : "icon-only"}`;

/** A button. It stays focusable while it is disabled, so that keyboard and touch users can see the reason. */
export function Button(props: ButtonProps) {
  const { needs, disabled, busy, label, children } = props;
  const { identity } = useSession();
  const forbidden = needs && !permits(identity, needs) ? describeNeed(needs) : undefined;
  const reason = forbidden ?? (typeof disabled === "string" && disabled ? disabled : undefined);
  const inactive = Boolean(forbidden ?? disabled) || busy;
  const icon = busy ? LoaderCircle : forbidden ? Lock : props.icon;
  const [anchor, setAnchor] = useState<DOMRect>();
  const explain = (event: Event) => reason && setAnchor((event.currentTarget as HTMLElement).getBoundingClientRect());
  const hide = () => setAnchor(undefined);
  return (
    <button
      type={props.submit ? "submit" : "button"}
      class={classOf(props)}
      aria-label={label}
      title={reason ? undefined : label}
      aria-description={reason}
      aria-disabled={inactive || undefined}
      aria-pressed={props.pressed}
      onClick={(event) => (inactive ? event.preventDefault() : props.onClick?.())}
      onPointerEnter={explain}
      onFocus={explain}
      onPointerLeave={hide}
      onBlur={hide}
    >
      {icon && <Icon icon={icon} class={busy ? "spin" : ""} />}
      {children}
      {reason && anchor && (
        <span class="tooltip" aria-hidden="true" style={{ top: `${anchor.bottom + 4}px`, left: `${Math.max(8, Math.min(anchor.left, innerWidth - 248))}px` }}>
          {reason}
        </span>
      )}
    </button>
  );
}

/** A link that looks like a button. */
export function LinkButton(props: Look & { href: string }) {
  return (
    <a class={classOf(props)} href={props.href} aria-label={props.label} title={props.label}>
      {props.icon && <Icon icon={props.icon} />}
      {props.children}
    </a>
  );
}

/** Copies text. It does not use navigator.clipboard, which is unavailable on plain HTTP. */
function copy(text: string): boolean {
  const fill = (event: ClipboardEvent) => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", fill);
  const copied = document.execCommand("copy");
  document.removeEventListener("copy", fill);
  if (!copied && isSecureContext) navigator.clipboard.writeText(text).catch(() => undefined);
  return copied || isSecureContext;
}

export function CopyButton({ text, icon = Copy, ...look }: Look & { text: string }) {
  const [copied, setCopied] = useState(false);
  useEffect(() => {
    if (!copied) return;
    const timer = setTimeout(() => setCopied(false), 1500);
    return () => clearTimeout(timer);
  }, [copied]);
  return (
    <>
      <Button {...look} icon={copied ? Check : icon} onClick={() => setCopied(copy(text))} />
      <span class="visually-hidden" aria-live="polite">
        {copied && "Copied"}
      </span>
    </>
  );
}
