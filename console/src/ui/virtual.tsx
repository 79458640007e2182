import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { opensRow } from "./table";

const rowHeight = 32;
const overscan = 8;

export interface VirtualColumn {
  title: string;
  /** The CSS classes of the column's cells. They set its width. */
  class: string;
}

interface VirtualTableProps {
  label: string;
  columns: VirtualColumn[];
  count: number;
  /** Returns a row's cells. */
  row: (index: number) => ComponentChildren[];
  /** The net number of rows that were added at the top. When it changes, a scrolled table keeps the same rows in view. */
  shift: number;
  selected?: number;
  /** Identifies the selection. When it changes, the selected row is scrolled into view. */
  selectionKey?: string | number;
  onSelect: (index: number) => void;
  /** Reports the rows in view, from first up to but not including end. */
  onView: (view: { first: number; end: number; scrolled: boolean }) => void;
}

/** A table with rows of fixed height, of which only the visible ones are rendered. The arrow keys move the selection. */
export function VirtualTable({ label, columns, count, row, shift, selected, selectionKey, onSelect, onView }: VirtualTableProps) {
  const id = useId();
  const scroller = useRef<HTMLDivElement>(null);
  const [view, setView] = useState({ first: 0, end: 30, scrolled: false });
  const lastShift = useRef(shift);

  const measure = () => {
    const { scrollTop = 0, clientHeight = 0 } = scroller.current ?? {};
    const next = { first: Math.floor(scrollTop / rowHeight), end: Math.ceil((scrollTop + clientHeight) / rowHeight), scrolled: scrollTop > 0 };
    setView((old) => (old.first === next.first && old.end === next.end && old.scrolled === next.scrolled ? old : next));
  };
  useLayoutEffect(() => {
    const observer = new ResizeObserver(measure);
    observer.observe(scroller.current as Element);
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(() => {
    const element = scroller.current as HTMLElement;
    if (view.scrolled) element.scrollTop += (shift - lastShift.current) * rowHeight;
    lastShift.current = shift;
    if (view.scrolled) measure();
  }, [shift]);
  useLayoutEffect(() => {
    const element = scroller.current as HTMLElement;
    if (selected === undefined) return;
    const top = selected * rowHeight;
    const lowest = top + 2 * rowHeight - element.clientHeight; // the header covers one row
    const near = top >= element.scrollTop - 2 * rowHeight && lowest <= element.scrollTop + 2 * rowHeight;
    element.scrollTop = near ? Math.min(top, Math.max(lowest, element.scrollTop)) : (top + lowest) / 2;
    measure();
  }, [selectionKey, selected === undefined]);
  useLayoutEffect(() => onView(view), [view, count, shift]);

  const onKeyDown = (event: KeyboardEvent) => {
    const page = Math.max(1, view.end - view.first - 2);
    const step = { ArrowDown: 1, ArrowUp: -1, PageDown: page, PageUp: -page, Home: -count, End: count, Enter: 0 }[event.key];
    if (step === undefined || count === 0 || event.target !== event.currentTarget) return;
    event.preventDefault();
    const from = selected ?? (step === 1 ? view.first - 1 : view.first);
    onSelect(Math.max(0, Math.min(count - 1, from + step)));
  };

  const first = Math.max(0, Math.min(view.first, count) - overscan);
  const end = Math.min(count, view.end + overscan);
  const rendered = selected !== undefined && selected >= first && selected < end;
  return (
    <div class="virtual" role="grid" aria-label={label} aria-rowcount={count + 1} aria-activedescendant={rendered ? `${id}-${selected}` : undefined} tabIndex={0} ref={scroller} onScroll={measure} onKeyDown={onKeyDown}>
      <div class="virtual-row virtual-head" role="row" aria-rowindex={1}>
        {columns.map((column) => (
          <div key={column.title} role="columnheader" class={column.class}>
            {column.title}
          </div>
        ))}
      </div>
      <div role="rowgroup" style={{ height: `${count * rowHeight}px`, paddingTop: `${first * rowHeight}px` }}>
        {Array.from({ length: Math.max(0, end - first) }, (_, at) => first + at).map((index) => (
          <div key={index - shift} id={`${id}-${index}`} class="virtual-row" role="row" aria-rowindex={index + 2} aria-selected={index === selected} onClick={(event) => opensRow(event) && onSelect(index)}>
            {row(index).map((cell, column) => (
              <div key={column} role="gridcell" class={columns[column]?.class}>
                {cell}
              </div>
            ))}
          </div>
        ))}
      </div>
    </div>
  );
}
