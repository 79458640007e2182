// Writes the TypeScript types of the HTTP API to the given file. Only a running node has the complete OpenAPI document.

import { writeFileSync } from "node:fs";
import openapiTS, { astToString, type OpenAPI3 } from "openapi-typescript";
import { startNode } from "./node";

const node = await startNode();
try {
  const document = await node.api<OpenAPI3>("GET", "/openapi.json");
  writeFileSync(process.argv[2] as string, astToString(await openapiTS(document, { defaultNonNullable: false })));
} finally {
  await node.stop();
}
