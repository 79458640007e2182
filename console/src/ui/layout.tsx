import { X } from "lucide";
import type { ComponentChildren } from "preact";
import { useEffect, useId, useLayoutEffect, useRef } from "preact/hooks";
import { useClusterName } from "../api/session";
import { Button } from "./button";

interface PageProps {
  title: string;
  /** The parent pages, shown before the title. */
  crumbs?: { label: string; href: string }[];
  /** A short summary after the title. */
  meta?: ComponentChildren;
  actions?: ComponentChildren;
  /** A SidePanel. Below 900 px, it replaces the page. */
  aside?: ComponentChildren;
  /** Makes the page exactly as tall as the window, for content that scrolls by itself. */
  fill?: boolean;
  children: ComponentChildren;
}

export function Page({ title, crumbs = [], meta, actions, aside, fill, children }: PageProps) {
  const cluster = useClusterName();
  useEffect(() => {
    document.title = [title, cluster, "Gesta"].filter(Boolean).join(" · ");
  }, [title, cluster]);
  return (
    <div class={`split ${aside ? "with-aside" : ""}`}>
      <div class={`page ${fill ? "fill" : ""}`}>
        <div class="page-head">
          <div class="page-title">
            {crumbs.map((crumb) => (
              <span class="crumb" key={crumb.href}>
                <a href={crumb.href}>{crumb.label}</a>
              </span>
            ))}
            <h1 title={title}>{title}</h1>
          </div>
          {meta && <div class="page-meta">{meta}</div>}
          {actions && <div class="page-actions">{actions}</div>}
        </div>
        {children}
      </div>
      {aside}
    </div>
  );
}

interface PanelProps {
  title?: string;
  meta?: ComponentChildren;
  actions?: ComponentChildren;
  /** Removes the padding, for tables and code. */
  flush?: boolean;
  class?: string;
  children: ComponentChildren;
}

export function Panel({ title, meta, actions, flush, class: className = "", children }: PanelProps) {
  const id = useId();
  return (
    <section class={`panel ${className}`} aria-labelledby={title && id}>
      {(title || actions) && (
        <div class="panel-head">
          {title && <h2 id={id}>{title}</h2>}
          {meta && <span class="muted truncate">{meta}</span>}
          {actions && <div class="panel-actions">{actions}</div>}
        </div>
      )}
      <div class={`panel-body ${flush ? "flush" : ""}`}>{children}</div>
    </section>
  );
}

interface SidePanelProps {
  title: string;
  meta?: ComponentChildren;
  /** The buttons at the bottom. */
  footer?: ComponentChildren;
  onClose: () => void;
  children: ComponentChildren;
}

/** Shows the details of a selection. Pass it as a Page's aside. Escape closes it. */
export function SidePanel({ title, meta, footer, onClose, children }: SidePanelProps) {
  const panel = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const escape = (event: KeyboardEvent) => event.key === "Escape" && !event.defaultPrevented && !document.querySelector("dialog[open]") && onClose();
    addEventListener("keydown", escape);
    return () => removeEventListener("keydown", escape);
  });
  useLayoutEffect(() => {
    if (matchMedia("(width < 900px)").matches) panel.current?.focus();
  }, []);
  return (
    <section class="side-panel" aria-label="Details" tabIndex={-1} ref={panel}>
      <div class="side-head">
        <div class="side-title">
          <h2 title={title}>{title}</h2>
          {meta && <div class="side-meta">{meta}</div>}
        </div>
        <Button variant="quiet" icon={X} label="Close details" onClick={onClose} />
      </div>
      <div class="side-body" tabIndex={0}>
        {children}
      </div>
      {footer && <div class="side-foot">{footer}</div>}
    </section>
  );
}

/** Links to the parts of a view. */
export function Tabs({ label, tabs }: { label: string; tabs: { label: ComponentChildren; href: string; current: boolean }[] }) {
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map((tab, index) => (
        <a key={index} href={tab.href} aria-current={tab.current ? "page" : undefined}>
          {tab.label}
        </a>
      ))}
    </nav>
  );
}

/** A list of names and values. Entries that are false, and values that are undefined, are omitted. */
export function Facts({ facts }: { facts: ([name: string, value: ComponentChildren] | false | undefined)[] }) {
  return (
    <dl class="facts">
      {facts.map(
        (fact, index) =>
          fact &&
          fact[1] !== undefined && (
            <div key={index}>
              <dt>{fact[0]}</dt>
              <dd>{fact[1]}</dd>
            </div>
          ),
      )}
    </dl>
  );
}
