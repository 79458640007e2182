// The HTTP API of the ticket service.

import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";

import { type Client, type ErrorCode, GestaError } from "gestadb";

import { shows } from "./shows.js";

const maxBodyBytes = 4096;

/** The errors that the caller has caused. Any other is reported as 503, and may be retried with the same key. */
const statuses: Partial<Record<ErrorCode, number>> = { invalid: 400, not_found: 404, gone: 410, too_large: 413, rejected: 422 };

export function app(db: Client): Server {
  return createServer((request, response) => {
    route(db, request).then(
      (body) => respond(response, 200, body),
      (error: unknown) => fail(response, error),
    );
  });
}

async function route(db: Client, request: IncomingMessage): Promise<unknown> {
  const [, key, reservations] = /^\/shows\/([\w-]+)(\/reservations)?$/.exec(request.url ?? "") ?? [];
  if (key && !reservations && request.method === "GET") return (await db.state(shows, key)).state;
  if (key && reservations && request.method === "POST") {
    // The entity's schema validates the body. A repeated request with the same key gets the first reply.
    const id = request.headers["idempotency-key"]?.toString();
    const { reply } = await db.execute(shows, key, { type: "Reserve", data: await readJson(request) }, { id });
    return reply;
  }
  throw new GestaError("not_found", "no such route");
}

async function readJson(request: IncomingMessage) {
  let body = Buffer.alloc(0);
  for await (const chunk of request) if (body.length <= maxBodyBytes) body = Buffer.concat([body, chunk]);
  if (body.length > maxBodyBytes) throw new GestaError("too_large", `the body exceeds ${maxBodyBytes} bytes`);
  try {
    return JSON.parse(body.toString());
  } catch {
    throw new GestaError("invalid", "the body is not valid JSON");
  }
}

function fail(response: ServerResponse, error: unknown) {
  if (error instanceof GestaError) {
    const status = statuses[error.code];
    if (status) return respond(response, status, { code: error.rejectionCode ?? error.code, message: error.message, field: error.details.field });
  }
  console.error(error);
  respond(response, 503, { code: "unavailable", message: "retry with the same Idempotency-Key" });
}

function respond(response: ServerResponse, status: number, body: unknown) {
  response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(body) + "\n");
}
