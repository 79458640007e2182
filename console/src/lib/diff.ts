import { compact, jsonLines, members, type JsonLine, type Member } from "./json";

/** A pair of items from two lists. An item that is in only one list has no partner. */
export type Pair<T> = [before: T | undefined, after: T | undefined];

/** The largest table that align computes. The differing parts of longer lists count as entirely replaced. */
const maxCells = 4_000_000;

/** Pairs the equal items of two lists, using their longest common subsequence. Removals precede additions. */
export function align<T>(before: T[], after: T[], identity: (item: T) => string): Pair<T>[] {
  const a = before.map(identity);
  const b = after.map(identity);
  let head = 0;
  while (head < a.length && a[head] === b[head]) head++;
  let tail = 0;
  while (tail < Math.min(a.length, b.length) - head && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  const rows = a.length - head - tail;
  const columns = b.length - head - tail;

  const table = rows * columns <= maxCells ? new Uint16Array(rows * columns) : undefined;
  const common = (i: number, j: number) => (i < rows && j < columns ? (table?.[i * columns + j] ?? 0) : 0);
  for (let i = rows - 1; table && i >= 0; i--) {
    for (let j = columns - 1; j >= 0; j--) {
      table[i * columns + j] = a[head + i] === b[head + j] ? common(i + 1, j + 1) + 1 : Math.max(common(i + 1, j), common(i, j + 1));
    }
  }

  const pairs = before.slice(0, head).map((item, i): Pair<T> => [item, after[i]]);
  for (let i = 0, j = 0; i < rows || j < columns; ) {
    if (i < rows && j < columns && a[head + i] === b[head + j]) pairs.push([before[head + i++], after[head + j++]]);
    else if (i < rows && common(i + 1, j) >= common(i, j + 1)) pairs.push([before[head + i++], undefined]);
    else pairs.push([undefined, after[head + j++]]);
  }
  for (let i = tail; i > 0; i--) pairs.push([before.at(-i), after.at(-i)]);
  return pairs;
}

/** Pairs the members of two objects by name, in the order of the newer one. */
function pairByName(before: Member[], after: Member[]): Pair<Member>[] {
  const old = new Map(before.map((member) => [member.name, member]));
  const kept = new Set(after.map((member) => member.name));
  return [
    ...after.map((member): Pair<Member> => [old.get(member.name), member]),
    ...before.filter((member) => !kept.has(member.name)).map((member): Pair<Member> => [member, undefined]),
  ];
}

/** Pairs the elements of two arrays. An element that is replaced in place is paired with its replacement. */
function pairElements(before: Member[], after: Member[]): Pair<Member>[] {
  const pairs: Pair<Member>[] = [];
  let unpaired = 0; // the first removal that has no replacement yet
  for (const pair of align(before, after, (element) => element.text)) {
    const removal = pairs[unpaired];
    if (!pair[0] && removal) {
      removal[1] = pair[1];
      unpaired++;
      continue;
    }
    pairs.push(pair);
    if (pair[1]) unpaired = pairs.length;
  }
  return pairs;
}

/** Values that are nested more deeply are compared as a whole. */
const maxDepth = 32;

/** With collapse, up to this many unchanged values in a row are still shown. */
const maxContext = 8;

const closing = (text: string) => (text[0] === "{" ? "}" : text[0] === "[" ? "]" : undefined);

/** Yields the lines of after, with the differences from before. With collapse, unchanged parts are summarized. */
export function diffJson(before: string | undefined, after: string | undefined, collapse: boolean): Generator<JsonLine> {
  const member = (text: string | undefined) => (text === undefined ? undefined : { text: compact(text) });
  return diffMember([member(before), member(after)], 0, collapse);
}

function* diffMember([before, after]: Pair<Member>, depth: number, collapse: boolean): Generator<JsonLine> {
  const close = after && closing(after.text);
  if (after && before?.text === after.text) {
    const size = collapse && close && depth > 0 ? members(after.text).length : 0;
    if (size > 0) yield { depth, name: after.name, value: `${after.text[0]}…${close}`, note: `${size} unchanged` };
    else yield* whole(after, depth);
  } else if (before && close && close === closing(before.text) && depth < maxDepth) {
    yield { depth, name: after.name, value: after.text.charAt(0) };
    let unchanged: Pair<Member>[] = [];
    const flush = function* () {
      if (collapse && unchanged.length > (close === "]" ? 1 : maxContext)) yield { depth: depth + 1, value: "…", note: `${unchanged.length} unchanged` };
      else for (const pair of unchanged) yield* diffMember(pair, depth + 1, collapse);
      unchanged = [];
    };
    for (const pair of (close === "}" ? pairByName : pairElements)(members(before.text), members(after.text))) {
      if (pair[0]?.text === pair[1]?.text) {
        unchanged.push(pair);
        continue;
      }
      yield* flush();
      yield* diffMember(pair, depth + 1, collapse);
    }
    yield* flush();
    yield { depth, value: close };
  } else {
    if (before) yield* whole(before, depth, "removed");
    if (after) yield* whole(after, depth, "added");
  }
}

function* whole(member: Member, depth: number, change?: JsonLine["change"]): Generator<JsonLine> {
  for (const line of jsonLines(member.text, depth, member.name)) yield { ...line, comma: false, change };
}

/** A changed value of a JSON document. */
export interface Change {
  /** The value's path, such as `address.city`. It is empty for the whole document. */
  path: string;
  before?: string;
  after?: string;
}

/** Returns the values that differ between two documents. Arrays are compared as a whole. */
export function changes(before: string | undefined, after: string | undefined, path = "", depth = 0): Change[] {
  if (depth === 0) [before, after] = [before && compact(before), after && compact(after)];
  if (before === after) return [];
  if (after?.[0] !== "{" || (before ?? "{")[0] !== "{" || depth > 3) return [{ path, before, after }];
  return pairByName(members(before ?? "{}"), members(after)).flatMap(([a, b]) =>
    changes(a?.text, b?.text, (path && `${path}.`) + ((a ?? b)?.name ?? "").slice(1, -1), depth + 1),
  );
}
