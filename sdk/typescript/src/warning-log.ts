// Logs each of the server's warnings once, in bounded memory.

import { createHash } from "node:crypto";

import type { Logger } from "./options.js";

/** Warnings can quote data, so their number has no other limit. */
const CAPACITY = 1000;
/** Counts and durations change while a warning's cause stays the same. */
const QUANTITY = /[ (]\d[\w.]*/g;

/** Remembers the warnings that a client has logged. */
export class WarningLog {
  readonly #logger: Logger;
  readonly #logged = new Set<string>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Logs the new warnings. `subject` distinguishes equal ones about different things, and is not logged. */
  report({ warnings, warningCodes }: { warnings: string[]; warningCodes: string[] }, subject = ""): void {
    for (const [i, warning] of warnings.entries()) {
      const code = warningCodes[i]; // older nodes send none
      const line = code ? `${warning} (${code})` : warning;
      const key = createHash("sha256").update(`${subject}\0${line.replace(QUANTITY, "")}`).digest("base64");
      if (this.#logged.has(key)) continue;
      if (this.#logged.size >= CAPACITY) this.#logged.clear(); // so that no new warning is suppressed
      this.#logged.add(key);
      this.#logger.warn(line);
    }
  }
}
