const fs = require("node:fs");
const express = require("express");

// Replicas share this file, which has a line for each run of a handler.
const ledger = process.env.LEDGER ?? "/tmp/ledger";
const payments = () => fs.readFileSync(ledger, { encoding: "utf8", flag: "a+" }).split("\n").slice(0, -1);

const server = express()
  .set("trust proxy", 1)
  .get("/", (request, response) => response.send("shop"))
  .get("/account", (request, response) => response.redirect("/login"))
  .get("/address", (request, response) => response.send(request.ip))
  .get("/link", (request, response) => response.send(`${request.protocol}://${request.host}/ticket`))
  .get("/payments", (request, response) => response.json(payments()))
  .get("/payments/:event", (request, response) => response.json(payments().filter((id) => id === request.params.event).length))
  .post(["/stripe/webhook", "/github/webhook"], express.json(), (request, response) => {
    fs.appendFileSync(ledger, `${request.body?.id}\n`);
    response.json({ received: true });
  })
  .listen(process.env.PORT ?? 8000, "0.0.0.0");

process.on("SIGTERM", () => server.close());
