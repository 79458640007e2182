import { type Policy, untyped } from "./changes.js";
import { checkArray, checkInteger, checkMembers, checkMetadata, checkString, encode, type Payload } from "./codec.js";
import type { CommandInput } from "./definition.js";
import { type AnyEntity, modelOf } from "./entity.js";
import type { Expect, WriteResult } from "./writes.js";

type Types<T extends AnyEntity> = NonNullable<T["~types"]>;

interface AnyCommand {
  type: string;
  data?: unknown;
}

/** A command in a transaction. `entity` is a definition, or the name of a kind whose definition this program lacks. */
export interface TransactionCommand<T extends AnyEntity | string = AnyEntity | string> {
  entity: T;
  key: string;
  command: NoInfer<T extends AnyEntity ? (unknown extends Types<T>["commands"] ? AnyCommand : CommandInput<Types<T>["commands"]>) : AnyCommand>;
  /** Fails with `conflict` unless the entity meets this precondition after the transaction's earlier commands. */
  expect?: Exclude<Expect, "exists"> | undefined;
  /** Passed to the handler and stored with the events. */
  metadata?: Readonly<Record<string, string>> | undefined;
}

/** The commands of a transaction whose entities are those in `T`. */
export type TransactionCommands<T extends readonly (AnyEntity | string)[]> = { readonly [I in keyof T]: TransactionCommand<T[I]> };

/** The result of a command in a transaction. */
export interface CommandResult<Reply = unknown> {
  /** In a repeated result, it is undefined if the entity was only a guard, or if events of the transaction have been deleted since. */
  reply: Reply;
  /** The entity's revision after the command. */
  revision: number;
  /** The number of events that the command produced. */
  eventCount: number;
}

/** The result of a transaction whose entities are those in `T`. */
export interface TransactionResult<T extends readonly (AnyEntity | string)[] = readonly (AnyEntity | string)[]> extends WriteResult {
  /** One entry for each command, in order. */
  results: { -readonly [I in keyof T]: CommandResult<T[I] extends AnyEntity ? Types<T[I]>["reply"] : unknown> };
}

/**
 * Validates the commands of a transaction, and returns them in the form of the protocol.
 * @internal
 */
export function encodeCommands(commands: readonly TransactionCommand[], policy: Policy) {
  return checkArray(commands, "commands").map((one, i) => {
    const field = `commands.${i}`;
    checkMembers(one, ["entity", "key", "command", "expect", "metadata"], field);
    const { entity, key, command, expect = "any", metadata } = one;
    checkMembers(command, ["type", "data"], `${field}.command`);
    const name = checkString(command.type, `${field}.command.type`);
    return {
      kind: typeof entity === "string" ? entity : modelOf(entity).kind,
      key: checkString(key, `${field}.key`),
      command: name,
      payload: encodeCommand(entity, command, `${field}.command.data`, policy),
      metadata: checkMetadata(metadata, `${field}.metadata`),
      ...(expect !== "any" && { expectedRevision: BigInt(expect === "none" ? 0 : checkInteger(expect, `${field}.expect`)) }),
    };
  });
}

/**
 * Encodes the data of a command. `field` is its path for a kind that is given by name.
 * @internal
 */
export function encodeCommand(entity: AnyEntity | string, { type, data }: AnyCommand, field: string, policy: Policy): Payload {
  if (typeof entity !== "string") return modelOf(entity).writeCommand(type, data, "data", policy);
  return encode(data, field, untyped.reporter(policy, `command ${type} of ${entity}`));
}
