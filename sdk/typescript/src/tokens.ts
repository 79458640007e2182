import { readFile } from "node:fs/promises";

import { GestaError, invalid, messageOf } from "./errors.js";
import type { Logger, Settings, TokenSource } from "./options.js";
import { within } from "./time.js";

const REFRESH_INTERVAL_MS = 60_000;

/** Holds the client's bearer token and refreshes it. */
export class Tokens {
  /** The token for new calls. It is undefined until the source has returned one, and empty if there is none. */
  current: string | undefined;

  readonly #source: TokenSource | undefined;
  readonly #logger: Logger;
  readonly #timeoutMs: number;
  #fetchedAt = 0;
  #fetching: Promise<void> | undefined;

  constructor({ token, tokenFile, logger, timeoutMs }: Settings) {
    this.#logger = logger;
    this.#timeoutMs = timeoutMs;
    if (tokenFile) this.#source = () => readTokenFile(tokenFile);
    else if (typeof token === "function") this.#source = token;
    else this.current = checkToken(token ?? "");
  }

  /** Reports whether the token can change. */
  get renewable(): boolean {
    return this.#source !== undefined;
  }

  /** Reports whether calls may carry a token. */
  get configured(): boolean {
    return this.renewable || this.current !== "";
  }

  /** Reports whether the token must be fetched before the next call. */
  get stale(): boolean {
    return this.renewable && (this.current === undefined || Date.now() - this.#fetchedAt >= REFRESH_INTERVAL_MS);
  }

  /** Makes the next call fetch the token. */
  expire(): void {
    this.#fetchedAt = 0;
  }

  /** Fetches the token. Concurrent callers share one fetch. If it fails, the previous token stays in use. */
  refresh(): Promise<void> {
    return (this.#fetching ??= this.#fetch().finally(() => (this.#fetching = undefined)));
  }

  async #fetch(): Promise<void> {
    if (!this.#source) return;
    try {
      const token = await within(Promise.resolve(this.#source()).then(checkToken), this.#timeoutMs);
      if (token === undefined) throw new Error("the token source timed out");
      this.current = token;
    } catch (cause) {
      if (this.current === undefined) throw new GestaError("unauthenticated", `cannot get a token: ${messageOf(cause)}`, { cause });
      this.#logger.warn(`failed to refresh the token; using the previous one: ${messageOf(cause)}`);
    }
    this.#fetchedAt = Date.now();
  }
}

/** Returns a file's ASCII text, which may be encoded as UTF-16 or UTF-32 and have a byte order mark. */
export function asciiText(file: Buffer): string {
  return file
    .toString("latin1")
    .replaceAll("\0", "")
    .replace(/^[\xef\xbb\xbf\xfe\xff]+/, "");
}

async function readTokenFile(path: string): Promise<string> {
  const token = asciiText(await readFile(path)).trim();
  if (!token) throw new Error(`token file ${path} is empty`);
  return token;
}

function checkToken(token: unknown): string {
  if (typeof token !== "string" || /[^!-~]/.test(token)) throw invalid("token", "must be a string of printable ASCII without whitespace");
  return token;
}
