export type { Outcome, Scenario } from "./given.js";
export { given } from "./given.js";
export type { ServerOptions, TestServer } from "./server.js";
export { server } from "./server.js";
export type { Kind, PendingTimer, World } from "./world.js";
export { world } from "./world.js";
