import { parseResponse } from "../lib/json";
import { ApiError, request, unreachable, type Schemas } from "./client";

export interface ServerEvent {
  /** Empty for an event of the log or a heartbeat, and otherwise a name such as "live". */
  name: string;
  /** The position after this message. */
  id?: string;
  data?: unknown;
}

/** A connection that carries neither events nor heartbeats for this long is considered lost. */
const idleTimeout = 90_000;

/** Reads server-sent events until the signal is aborted or an error occurs. EventSource cannot send a token. */
export async function follow(address: string, signal: AbortSignal, receive: (message: ServerEvent) => void): Promise<never> {
  const response = await request("get", address, undefined, { signal, headers: { Accept: "text/event-stream" } });
  const reader = (response.body as NonNullable<Response["body"]>).pipeThrough(new TextDecoderStream()).getReader();
  const close = () => void reader.cancel().catch(() => undefined);
  try {
    for (let rest = ""; ; ) {
      const watchdog = setTimeout(close, idleTimeout);
      const chunk = await reader.read().catch(() => undefined);
      clearTimeout(watchdog);
      if (!chunk || chunk.done) throw unreachable();
      const blocks = (rest + chunk.value).split("\n\n");
      rest = blocks.pop() ?? "";
      for (const block of blocks) {
        signal.throwIfAborted();
        const message = parseMessage(block);
        if (message.name === "problem") throw ApiError.fromProblem(message.data as Schemas["Problem"]);
        receive(message);
      }
    }
  } finally {
    close();
  }
}

function parseMessage(block: string): ServerEvent {
  const message: ServerEvent = { name: "" };
  for (const line of block.split("\n")) {
    if (line.startsWith("id: ")) message.id = line.slice(4);
    else if (line.startsWith("event: ")) message.name = line.slice(7);
    else if (line.startsWith("data: ")) message.data = parseResponse(line.slice(6));
  }
  return message;
}
