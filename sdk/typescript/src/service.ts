// Describes the kinds of a service to the server.

import { clone, create } from "@bufbuild/protobuf";

import { checkInteger, checkString, type Schema } from "./codec.js";
import { declaredType } from "./declared/index.js";
import { type AnyEntity, modelOf } from "./entity.js";
import { invalid } from "./errors.js";
import { MAX_UINT32 } from "./events.js";
import { commandFields, type Fields } from "./fields.js";
import { CommandFieldsSchema, type EntityKind, EntityKindSchema, type Hello, HelloSchema } from "./gen/gesta/v1/runtime_pb.js";
import type { LocalBuild } from "./implicit.js";
import type { Model } from "./model.js";
import type { Settings } from "./options.js";
import { descriptorSet } from "./proto-codec.js";

const PROTOCOL_VERSION = 1;
/** Without `start`, larger types are omitted, so that they cannot make a server refuse the handler. */
const MAX_OPTIONAL_TYPE_BYTES = 1 << 20;

/** The options that `serve`, `startServing` and `start` share. */
export const serviceOptions = ["service", "build", "process", "credit", "cacheBytes", "onAttach", "signal"] as const;

/** The validated kinds and options of a handler. */
export interface Service {
  models: ReadonlyMap<string, Model>;
  hello: Hello;
  build: LocalBuild;
  cacheBytes: number;
}

/** Validates and describes a service. `started` is set for the handler of `start`. */
export function serviceOf(
  entities: readonly AnyEntity[],
  options: Partial<Record<(typeof serviceOptions)[number], unknown>>,
  settings: Settings,
  started = false,
): Service {
  const models = new Map<string, Model>();
  for (const model of entities.map(modelOf)) {
    if (models.has(model.kind)) throw invalid(started ? "kinds" : "entities", `the kind ${model.kind} is listed twice`);
    models.set(model.kind, model);
  }
  const build: LocalBuild = { fields: new Map(), onOlderNode: false };
  const hello = create(HelloSchema, {
    protocol: PROTOCOL_VERSION,
    service: checkString(options.service, "service"),
    build: checkString(options.build ?? "", "build"),
    process: checkString(options.process ?? "", "process"),
    credit: checkInteger(options.credit ?? 1024, "credit", 1, MAX_UINT32),
    kinds: [...models.values()].map((model) => describe(model, settings, build, started)),
    descriptors: descriptorSet([...models.values()].flatMap((model) => model.messages)),
    acceptsInvitations: !settings.rehearsal,
    started,
  });
  const typeBytes = Buffer.byteLength(hello.kinds.flatMap(typesOf).join(""));
  if (!started && typeBytes > MAX_OPTIONAL_TYPE_BYTES) hello.kinds.forEach(omitTypes);
  return { models, hello, build, cacheBytes: checkInteger(options.cacheBytes ?? 64 << 20, "cacheBytes") };
}

/** Returns the declaration of a kind, and adds its commands to `build`. A lazy schema may be incomplete until now. */
function describe(model: Model, { strict, logger }: Settings, build: LocalBuild, started: boolean): EntityKind {
  const kind = clone(EntityKindSchema, model.description);
  kind.strict ||= strict;
  declareTypes(kind, model);
  const declared = new Map<string, Fields>();
  build.fields.set(kind.name, declared);
  for (const command of kind.commands) {
    const schema = model.definition.commands[command.name] as Schema;
    const fields = commandFields(schema);
    const serverListsFields = started && command.schema !== "{}";
    if (fields) {
      declared.set(command.name, fields);
      command.fields = create(CommandFieldsSchema, { paths: fields.paths });
    } else if (!serverListsFields && !schema["~standard"].vendor.startsWith("gestadb")) {
      const remedy = "use an object schema of zod or valibot without preprocessing, or one with Standard JSON Schema";
      logger.warn(`cannot list the fields of the command ${command.name} of ${kind.name}, so a deployment can drop one unnoticed; ${remedy}`);
    }
  }
  for (const event of kind.events) {
    for (const version of event.versions) {
      const fields = commandFields(model.eventSchema(event.name, version, ""));
      const type = fields?.proto?.name ?? "";
      const inheritsType = type === "" && event.type !== ""; // the server would read the fields of that message
      if (!fields || inheritsType) continue;
      event.fields[version] = create(CommandFieldsSchema, { paths: fields.paths, type: type === event.type ? "" : type });
    }
  }
  return kind;
}

/** Adds the declared types to a kind. Servers before release 0.6 ignore them, and use only the lists of fields. */
function declareTypes({ state, commands, events }: EntityKind, model: Model): void {
  if (state) state.schema = declaredType(model.definition.state);
  for (const command of commands) command.schema = declaredType(model.definition.commands[command.name] as Schema);
  for (const event of events) {
    for (const version of event.versions) {
      const type = declaredType(model.eventSchema(event.name, version, ""));
      if (type) event.schemas[version] = type;
    }
  }
}

function typesOf({ state, commands, events }: EntityKind): string[] {
  const ofEvents = events.flatMap(({ schemas }) => Object.values(schemas));
  return [state?.schema ?? "", ...commands.map(({ schema }) => schema), ...ofEvents];
}

function omitTypes({ state, commands, events }: EntityKind): void {
  if (state) state.schema = "";
  for (const command of commands) command.schema = "";
  for (const event of events) event.schemas = {};
}
