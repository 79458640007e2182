// Decides what happens to a value that will not be read back as it was written: a warning, or with `strict` an error.

import { invalid } from "./errors.js";

/** A part of a value that will not be read back as it was written. */
export interface Change {
  /** The path of the part. */
  field: string;
  /** The path with `*` for the keys of records, which may be personal data. The default is `field`. */
  pattern?: string;
  /** The cause and the remedy. It does not quote the value. */
  problem: string;
}

export type Report = (change: Change) => void;

/** The options of a client that apply to changes. */
export interface Policy {
  strict: boolean;
  /** Whether the handler belongs to `start`, and so must name the version of an event that has several. */
  started?: boolean;
  logger: { warn(message: string): void };
}

export const refuse: Report = ({ field, problem }) => {
  throw invalid(field, problem);
};

export const ignore: Report = () => undefined;

/** The limits on remembered warnings. Without a schema, subjects and paths may come from the data. */
const MAX_SUBJECTS = 1000;
const MAX_PATHS = 32;

/** Remembers the warnings that each logger has received. */
export class Warnings {
  readonly #logged = new WeakMap<object, Map<string, Set<string>>>();

  /** Returns the function that handles the changes of a value. `subject` names its type, such as "event Opened". */
  reporter({ strict, logger }: Policy, subject: string): Report {
    if (strict) return refuse;
    return ({ field, pattern = field, problem }) => {
      if (!this.#add(logger, subject, pattern)) return;
      logger.warn(`${subject}: ${pattern}: ${problem} (the option strict makes this an error)`);
    };
  }

  /** Warns once of a change that `strict` does not refuse. */
  advise({ logger }: Policy, subject: string, { field, pattern = field, problem }: Change): void {
    if (this.#add(logger, subject, pattern)) logger.warn(`${subject}: ${pattern}: ${problem}`);
  }

  /** Records a warning, and reports whether to log it. */
  #add(logger: object, subject: string, pattern: string): boolean {
    const subjects = this.#logged.get(logger) ?? new Map<string, Set<string>>();
    const paths = subjects.get(subject) ?? new Set<string>();
    // A field is the same in each element of an array, and wherever its value is within a call or a decision.
    const path = pattern.replace(/^.*?\b(data|reply|state)\b/, "").replace(/\.\d+(?=\.|$)/g, ".*");
    if (paths.has(path) || paths.size >= MAX_PATHS || subjects.size >= MAX_SUBJECTS) return false;
    paths.add(path);
    subjects.set(subject, paths);
    this.#logged.set(logger, subjects);
    return true;
  }
}

/** The warnings about values that belong to no entity definition. */
export const untyped = new Warnings();
