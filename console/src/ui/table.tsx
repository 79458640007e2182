import type { ComponentChildren } from "preact";
import { navigate } from "../lib/router";

export interface Column<T> {
  title: string;
  cell: (row: T) => ComponentChildren;
  /** Right-aligns the column, with tabular figures. */
  numeric?: boolean;
  mono?: boolean;
  /** Gives the column the remaining width, and truncates its text. */
  grow?: boolean;
  /** Hides the column below 700 px. */
  optional?: boolean;
}

interface TableProps<T> {
  label: string;
  columns: Column<T>[];
  rows: T[];
  rowKey: (row: T) => string | number;
  /** Makes the first cell a link, and the whole row clickable. */
  href?: (row: T) => string;
  selected?: (row: T) => boolean;
}

export const columnClass = <T,>(column: Column<T>): string => (["numeric", "mono", "grow", "optional"] as const).filter((name) => column[name]).join(" ");

/** Reports whether a click on a row should open it: it was not on a control, and did not select text. */
export const opensRow = (event: MouseEvent): boolean => !(event.target as Element).closest("a, button, input, dialog") && !getSelection()?.toString();

export function Table<T>({ label, columns, rows, rowKey, href, selected }: TableProps<T>) {
  return (
    <div class="table-scroll" tabIndex={href ? undefined : 0}>
      <table class="table" aria-label={label}>
        <thead>
          <tr>
            {columns.map((column, index) => (
              <th key={index} scope="col" class={columnClass({ ...column, mono: false })}>
                {column.title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr
              key={rowKey(row)}
              class={href && "clickable"}
              aria-current={selected?.(row) || undefined}
              onClick={href && ((event) => opensRow(event) && navigate(href(row)))}
            >
              {columns.map((column, index) => (
                <td key={index} class={columnClass(column)}>
                  {href && index === 0 ? <a href={href(row)}>{column.cell(row)}</a> : column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
