// Runs the HTTP API and the entity handler in one process.

import { start } from "gestadb";

import { app } from "./app.js";
import { shows } from "./shows.js";

const db = await start({ service: "tickets", kinds: [shows] }); // a build that the server refuses never listens
const port = Number(process.env.PORT ?? 8080);
const http = app(db).listen(port, "127.0.0.1", () => console.log(`listening on http://127.0.0.1:${port}`));
await db.wait(); // until SIGINT or SIGTERM
// The requests in progress still need the handler, so the client is closed after them.
http.close(() => void db.close());
