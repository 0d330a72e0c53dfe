const express = require("express");

const payments = [];

express()
  .set("trust proxy", 1)
  .get("/", (request, response) => response.send("shop"))
  .get("/account", (request, response) => response.redirect("/login"))
  .get("/address", (request, response) => response.send(request.ip))
  .get("/link", (request, response) => response.send(`${request.protocol}://${request.host}/ticket`))
  .get("/payments/:event", (request, response) => response.json(payments.filter((id) => id === request.params.event).length))
  .post("/stripe/webhook", express.json(), (request, response) => {
    payments.push(request.body?.id);
    response.json({ received: true });
  })
  .listen(process.env.PORT ?? 8000, "0.0.0.0");

process.on("SIGTERM", () => process.exit());
