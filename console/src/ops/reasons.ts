import { sentence } from "../lib/text";

/**
 * Describes why a delivery failed. The server reports "code CODE, table T, column C: MESSAGE", in which each part is
 * optional, and a webhook's message starts with its status line.
 */
export function explainFailure(reason: string, sinkType: string | undefined): { summary: string; response: string } {
  const status = sinkType === "http" ? /^code (\d{3})(?:: \1[^:]*(?:: (.*))?)?$/s.exec(reason) : null;
  if (status) return { summary: `The target answered HTTP ${status[1]}.`, response: status[2] ?? "" };
  const coded = /^(code [^:]*)(?:: (.*))?$/s.exec(reason);
  if (coded) return { summary: `Delivery failed with ${coded[1]}.`, response: coded[2] ?? "" };
  return { summary: sentence(reason), response: "" };
}

/** Returns "a", "a and b" or "a, b and c". */
export const list = (words: string[]): string => (words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`);
