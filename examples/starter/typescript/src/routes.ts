// The HTTP API.

import express, { type ErrorRequestHandler, type Express } from "express";
import { type Client, GestaError } from "gestadb";
import { tickets } from "./tickets.js";

export function routes(db: Client): Express {
  const app = express();
  app.use(express.json());

  app.post("/tickets/:key", async (request, response) => {
    const command = { type: "Sell", data: request.body } as const; // execute checks it against the schema
    const { revision } = await db.execute(tickets, request.params.key, command, { id: request.get("Idempotency-Key") });
    response.status(201).json({ revision });
  });

  app.get("/tickets", async (_request, response) => {
    const { rows } = await db.query("select key, seat, cents, status from sales order by key limit 100");
    response.json(rows);
  });

  app.use(describeError);
  return app;
}

const describeError: ErrorRequestHandler = (error, _request, response, next) => {
  if (error instanceof GestaError && error.code === "rejected") {
    response.status(409).json({ code: error.rejectionCode, message: error.message });
  } else if (error instanceof GestaError && error.code === "invalid") {
    response.status(400).json({ code: error.code, message: error.message });
  } else if (error instanceof SyntaxError && "body" in error) {
    response.status(400).json({ code: "invalid", message: `the body is not JSON: ${error.message}` });
  } else {
    next(error);
  }
};
