// Finds the numbers of a JSON text that JSON.parse would round.

const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Reports whether a JSON text may have such a number. One with at most 15 digits is never rounded. */
export function hasLongNumber(text: string): boolean {
  return /[\d.]{16}/.test(text);
}

/** Reports whether a JSON number is an integer of at least 2^53. */
export function isLargeInteger(token: string): boolean {
  return /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token));
}

/** Reports whether a JSON number has other digits after it has been parsed and printed. */
export function isRounded(token: string): boolean {
  const digits = (text: string) => /[1-9](?:\d*[1-9])?/.exec(text.replace(/e.*|\D/gi, ""))?.[0]; // /0+$/ is quadratic
  return digits(token) !== digits(String(Number(token)));
}

/** Parses JSON, with the numbers that `quote` selects as strings. */
export function parseQuoting(text: string, quote: (token: string) => boolean): unknown {
  return JSON.parse(text.replace(stringOrNumber, (token) => (!token.startsWith('"') && quote(token) ? `"${token}"` : token)));
}
