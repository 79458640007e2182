import { once } from "node:events";
import { createServer, request, type RequestListener, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";

/** Serves HTTP on a loopback port until the test ends, and returns the address. */
export async function serve(t: TestContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export interface Proxy {
  /** The proxy's address, with its path prefix. */
  url: string;
  /** The requests so far, such as "GET /v1/topics". */
  requests: string[];
  /** The open responses with server-sent events. */
  streams: Set<ServerResponse>;
  /** Decides what happens to a request. A lost request reaches the node, but its response is replaced by an error. */
  rule: (request: string) => "forward" | "refuse" | "hold" | "lose";
  /** Forwards the held requests, and all later ones. */
  release: () => void;
}

/** Starts a reverse proxy that serves a node under a path prefix, and can simulate network failures. */
export async function startProxy(t: TestContext, node: { url: string }): Promise<Proxy> {
  const prefix = "/tools/gesta";
  const held: (() => void)[] = [];
  const proxy: Proxy = {
    url: "",
    requests: [],
    streams: new Set(),
    rule: () => "forward",
    release: () => {
      proxy.rule = () => "forward";
      for (const forward of held.splice(0)) forward();
    },
  };
  const origin = await serve(t, (incoming, outgoing) => {
    if (!incoming.url?.startsWith(`${prefix}/`)) return void outgoing.writeHead(404).end();
    const path = incoming.url.slice(prefix.length);
    const line = `${incoming.method} ${path}`;
    proxy.requests.push(line);
    const fate = proxy.rule(line);
    const fail = () => void (outgoing.headersSent ? outgoing.destroy() : outgoing.writeHead(502).end());
    const forward = () => {
      const upstream = request(node.url, { path, method: incoming.method, headers: incoming.headers, agent: false }, (response) => {
        if (fate === "lose") return fail();
        if (response.headers["content-type"] === "text/event-stream" && !outgoing.destroyed) proxy.streams.add(outgoing);
        response.on("error", fail).pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers));
      });
      outgoing.on("close", () => void (proxy.streams.delete(outgoing), upstream.destroy()));
      incoming.pipe(upstream.on("error", fail));
    };
    if (fate === "refuse") fail();
    else if (fate === "hold") held.push(forward);
    else forward();
  });
  proxy.url = origin + prefix;
  return proxy;
}
