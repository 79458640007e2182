// Unapplied YAML. It can contain secrets, so it stays in memory: it survives navigation, and a reload asks first.

import { token } from "../api/token";

interface Draft {
  /** The text that the edit started from. */
  initial: string;
  text: string;
}

/** The drafts by "kind/name", or by "new" for the Apply YAML page. */
export const drafts = new Map<string, Draft>();

addEventListener("beforeunload", (event) => drafts.size > 0 && event.preventDefault());
token.subscribe(() => token.value === "" && drafts.clear());
