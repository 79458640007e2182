export type { Outcome, Scenario } from "./given.js";
export { given } from "./given.js";
export type { ServerOptions, TestServer } from "./server.js";
export { server } from "./server.js";
