const invisible = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Replaces control, bidirectional and zero-width characters with escapes, so that text cannot hide or reorder its neighbors. */
export function visible(text: string): string {
  return text.replace(invisible, (character) =>
    character
      .split("")
      .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)
      .join(""),
  );
}

/** Returns a stream key for display. */
export const keyLabel = (key: string): string => (key === "" ? "(empty key)" : visible(key).replace(/^ +| +$/g, (spaces) => "\\u0020".repeat(spaces.length)));

/** Returns word as one argument for a POSIX shell. Invisible characters become escapes inside $'…'. */
export function shellQuote(word: string): string {
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word;
  if (word.replaceAll("\n", "").search(invisible) < 0) return `'${word.replaceAll("'", `'\\''`)}'`;
  const hex = (character: string) => [...new TextEncoder().encode(character)].map((byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("");
  return `$'${word.replace(/[\\']/g, "\\$&").replace(invisible, hex)}'`;
}

/** Joins words into a command line. Words that are false or undefined are omitted. */
export const commandLine = (...words: (string | false | undefined)[]): string =>
  words.flatMap((word) => (typeof word === "string" ? [shellQuote(word)] : [])).join(" ");

/** Reports whether name matches a pattern in which * matches any string. */
export function matches(pattern: string, name: string): boolean {
  const [first = "", ...rest] = pattern.split("*");
  const last = rest.pop();
  if (last === undefined) return name === first;
  if (!name.startsWith(first)) return false;
  let at = first.length;
  for (const part of rest) {
    at = name.indexOf(part, at);
    if (at < 0) return false;
    at += part.length;
  }
  return name.length - last.length >= at && name.endsWith(last);
}

/** Capitalizes a message from the server and ends it with a period. */
export const sentence = (text: string): string => text.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase()).replace(/[^.?!]$/, "$&.");

/** Returns "a", "a and b" or "a, b and c". */
export const list = (words: string[]): string => (words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`);
