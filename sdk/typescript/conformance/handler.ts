// The handler for `gesta conform`.

import { Client } from "gestadb";

import { accounts } from "./account.js";

const db = new Client();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void db.close());
await db.serve(accounts, { service: "bank", build: "typescript" });
