import { startApp } from "./app.js";

const app = await startApp(Number(process.env.PORT ?? 8000));
console.log(`listening on ${app.url}`);
await app.db.wait(); // until SIGINT or SIGTERM
await app.close();
