// JSON is handled as text, so that large numbers, the order of members and duplicate names survive. No function here
// recurses without a bound on user data, which may be nested arbitrarily deeply.

/** The exact text of a JSON value. The `data` member of every event, state and reply is parsed into one. */
export class RawJson {
  constructor(readonly text: string) {}
}

/** Returns the JSON text of a `data` member, or of any other value. */
export const jsonText = (value: unknown): string => (value instanceof RawJson ? value.text : (JSON.stringify(value) ?? "null"));

const isSpace = (c: string | undefined) => c === " " || c === "\n" || c === "\t" || c === "\r";

function skipSpace(text: string, at: number): number {
  while (isSpace(text[at])) at++;
  return at;
}

/** Returns the end of the token that starts at an index. */
function tokenEnd(text: string, start: number): number {
  let at = start + 1;
  if (text[start] === '"') {
    while (at < text.length && text[at] !== '"') at += text[at] === "\\" ? 2 : 1;
    return at + 1;
  }
  if ("{}[],:".includes(text.charAt(start))) return at;
  while (at < text.length && !",]}".includes(text.charAt(at)) && !isSpace(text[at])) at++;
  return at;
}

/** Returns the end of the value that starts at an index. */
function valueEnd(text: string, at: number): number {
  let depth = 0;
  do {
    const c = text[at];
    if (c === "{" || c === "[") depth++;
    else if (c === "}" || c === "]") depth--;
    at = tokenEnd(text, at);
    if (depth > 0) at = skipSpace(text, at);
  } while (depth > 0 && at < text.length);
  return at;
}

export interface Member {
  /** The member's name with its quotes, or undefined for an array element. */
  name?: string;
  text: string;
}

/** Returns the members of an object or the elements of an array. The text must be valid JSON. */
export function members(text: string): Member[] {
  const list: Member[] = [];
  let at = skipSpace(text, 0);
  const isObject = text[at] === "{";
  at = skipSpace(text, at + 1);
  while (at < text.length && text[at] !== "}" && text[at] !== "]") {
    let name: string | undefined;
    if (isObject) {
      name = text.slice(at, tokenEnd(text, at));
      at = skipSpace(text, skipSpace(text, at + name.length) + 1);
    }
    const end = valueEnd(text, at);
    list.push({ name, text: text.slice(at, end) });
    at = skipSpace(text, end);
    if (text[at] === ",") at = skipSpace(text, at + 1);
  }
  return list;
}

/** Objects whose member names are chosen by users, so that a member named `data` is not a payload. */
const stringMaps = new Set(["metadata", "details", "spec"]);

/** Parses a response of the API. Each `data` member becomes a RawJson. */
export function parseResponse(text: string): unknown {
  const parsed: unknown = JSON.parse(text);
  keepData(parsed, text);
  return parsed;
}

function keepData(parsed: unknown, text: string): void {
  if (typeof parsed !== "object" || parsed === null || !text.includes('"data"')) return;
  const container = parsed as Record<string, unknown>;
  members(text).forEach((member, index) => {
    const name = member.name === undefined ? String(index) : (JSON.parse(member.name) as string);
    if (name === "data") container.data = new RawJson(member.text);
    else if (!stringMaps.has(name)) keepData(container[name], member.text);
  });
}

/** Serializes a request body. A RawJson is inserted unchanged. */
export function stringify(value: unknown): string {
  if (value instanceof RawJson || typeof value !== "object" || value === null) return jsonText(value);
  if (Array.isArray(value)) return `[${value.map(stringify).join(",")}]`;
  const defined = Object.entries(value).filter(([, member]) => member !== undefined);
  return `{${defined.map(([name, member]) => `${JSON.stringify(name)}:${stringify(member)}`).join(",")}}`;
}

/** Returns why text is not valid JSON, or undefined if it is. */
export function jsonError(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Removes the whitespace between tokens. It stops once the result has limit characters. */
export function compact(text: string, limit = Infinity): string {
  let result = "";
  for (let at = skipSpace(text, 0); at < text.length && result.length < limit; ) {
    const end = tokenEnd(text, at);
    result += text.slice(at, end);
    at = skipSpace(text, end);
  }
  return result.slice(0, limit);
}

/** One line of indented JSON. */
export interface JsonLine {
  depth: number;
  name?: string;
  /** A scalar, a bracket or an empty container. */
  value: string;
  comma?: boolean;
  change?: "added" | "removed";
  /** A remark after the value, such as "2 unchanged". */
  note?: string;
}

/** Yields the lines of an indented JSON value. */
export function* jsonLines(text: string, depth = 0, name?: string): Generator<JsonLine> {
  for (let at = skipSpace(text, 0); at < text.length; ) {
    let value = text.slice(at, tokenEnd(text, at));
    at = skipSpace(text, at + value.length);
    if (text[at] === ":") {
      name = value;
      at = skipSpace(text, at + 1);
      continue;
    }
    if (value === "}" || value === "]") depth--;
    if ((value === "{" && text[at] === "}") || (value === "[" && text[at] === "]")) {
      value += text.charAt(at);
      at = skipSpace(text, at + 1);
    }
    const comma = text[at] === ",";
    if (comma) at = skipSpace(text, at + 1);
    yield { depth, name, value, comma };
    name = undefined;
    if (value === "{" || value === "[") depth++;
  }
}
