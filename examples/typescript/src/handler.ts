// Serves accounts at GESTA_ADDR until the process is interrupted.

import { start } from "gestadb";

import { accounts } from "./account.ts";

const db = await start({ service: "bank", kinds: [accounts], build: "typescript" });
console.log("serving accounts");
await db.wait();
await db.close();
