import { ApiError, request } from "../api/client";
import { members } from "../lib/json";

export interface ResultColumn {
  name: string;
  type: string;
  /** The topic, if the column is the key of a view. */
  key_of?: string;
}

export interface QueryResult {
  columns: ResultColumn[];
  /** The JSON text of each cell, so that large numbers keep their digits. */
  rows: string[][];
  /** The number of rows in the result, which may exceed the length of rows. */
  count: number;
  /** For a query of the past, the absolute point as of which it ran. */
  at?: string;
  warnings: string[];
  milliseconds: number;
}

const maxRows = 1000;

/** Runs a query, as of `at` if that is set, and returns its first rows. */
export async function runQuery(sql: string, at: string | undefined, signal: AbortSignal): Promise<QueryResult> {
  const started = performance.now();
  const response = await request("post", "/v1/query", JSON.stringify({ sql, at, typed: true }), { signal });
  const text = await response.text().catch(() => Promise.reject(new Error("The query failed while its result was being sent. Add a limit to it.")));
  const milliseconds = performance.now() - started;
  const parts = new Map(members(text).map((member) => [member.name, member.text]));
  const resolved = JSON.parse(parts.get('"at"') ?? '""') as string;
  if (at && !resolved) throw new ApiError("The node does not support queries of the past. Upgrade it.", "unsupported");
  const rows = members(parts.get('"rows"') ?? "[]");
  return {
    columns: JSON.parse(parts.get('"columns"') ?? "[]") as ResultColumn[],
    rows: rows.slice(0, maxRows).map((row) => members(row.text).map((cell) => cell.text)),
    count: rows.length,
    at: resolved || undefined,
    warnings: JSON.parse(parts.get('"warnings"') ?? "[]") as string[],
    milliseconds,
  };
}

/** Returns a cell as plain text. */
export const cellText = (cell = "null"): string => (cell.startsWith('"') ? (JSON.parse(cell) as string) : cell);

/** Reports whether a column has numbers, and otherwise only NULL. */
export function isNumeric({ columns, rows }: QueryResult, column: number): boolean {
  const cells = rows.map((row) => row[column] ?? "null").filter((cell) => cell !== "null");
  return cells.length > 0 && (columns[column]?.type === "decimal" || cells.every((cell) => /^-?\d/.test(cell)));
}
