// Serves accounts at GESTA_ADDR until the process is interrupted.

import { Client } from "gestadb";

import { accounts } from "./account.js";

const db = new Client({ strict: true });
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void db.close());
await db.serve(accounts, { service: "bank", build: "typescript", onAttach: (node) => console.log(`attached to ${node}`) });
