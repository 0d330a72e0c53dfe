// The SDK calls for TestSpotChecks, by preset. Each returns true for a valid delivery, and
// otherwise returns false or throws. They use q.public instead of downloading keys.
import { createRequire } from "node:module";
import { createHash, createSecretKey, X509Certificate } from "node:crypto";

const require = createRequire(import.meta.url);

const text = (q) => q.body.toString();
const form = (q) => Object.fromEntries(new URLSearchParams(text(q)));

// throwing wraps call so that it returns true unless it throws.
const throwing = (call) => async (q) => {
  await call(q);
  return true;
};

const worldline = (validator) => throwing((q) => validator()({ getSecretKey: async () => q.secret }).validate(q.body, q.header));

export const spot = {
  "apple-app-store-v2": throwing((q) => {
    const { SignedDataVerifier } = require("@apple/app-store-server-library");
    const verifier = new SignedDataVerifier([new X509Certificate(q.public).raw], false, q.params.environment, q.params.bundle_id, 6462423041);
    return verifier.verifyAndDecodeNotification(JSON.parse(q.body).signedPayload);
  }),
  // Skip the constructor, which enables error reporting to the vendor.
  cashfree: throwing((q) => require("cashfree-pg").Cashfree.prototype.PGVerifyWebhookSignature.call(
    { XClientSecret: q.secret }, q.header["x-webhook-signature"], text(q), q.header["x-webhook-timestamp"],
  )),
  cloudinary(q) {
    const { v2 } = require("cloudinary");
    v2.config({ api_secret: q.secret });
    return v2.utils.verifyNotificationSignature(text(q), q.header["x-cld-timestamp"], q.header["x-cld-signature"]);
  },
  "coinbase-business": (q) => require("hook0-client").verifyWebhookSignature(q.header["x-hook0-signature"], q.body, new Headers(q.header), q.secret, 300),
  dodo: throwing((q) => new (require("dodopayments").DodoPayments)({ bearerToken: "key" }).webhooks.unwrap(text(q), { headers: q.header, key: q.secret })),
  easypost: throwing((q) => new (require("@easypost/api"))("key").Utils.validateWebhook(q.body, q.header, q.secret)),
  ebay(q) {
    require("event-notification-nodejs-sdk/lib/client").getPublicKey = async () => ({ key: q.public.replaceAll("\n", "") });
    return require("event-notification-nodejs-sdk/lib/validator").validateSignature(JSON.parse(q.body), q.header["x-ebay-signature"], {});
  },
  messagebird: throwing((q) => require("messagebird/lib/webhook-signature-jwt").verify(
    q.url, q.body, q.header["messagebird-signature-jwt"], createSecretKey(Buffer.from(q.secret)),
  )),
  mux: throwing((q) => new (require("@mux/mux-node").Mux)({ tokenId: "id", tokenSecret: "key" }).webhooks.verifySignature(text(q), q.header, q.secret)),
  notion: (q) => require("@notionhq/client").verifyWebhookSignature({ body: text(q), signature: q.header["x-notion-signature"], verificationToken: q.secret }),
  onfido: throwing((q) => new (require("@onfido/api").WebhookEventVerifier)(q.secret).readPayload(q.body, q.header["x-sha2-signature"])),
  "paddle-classic": (q) => require("verify-paddle-webhook").verifyPaddleWebhook(q.public, form(q)),
  paymongo: throwing((q) => require("paymongo-node")("key").webhooks.constructEvent({
    payload: text(q), signatureHeader: q.header["paymongo-signature"], webhookSecretKey: q.secret,
  })),
  "payu-eu": (q) => new (require("@ingameltd/payu").PayU)(1, "key", 1, q.secret).verifyNotification(q.header["openpayu-signature"], text(q)),
  "payu-india": (q) => require("payu-websdk/utils/hasher").reverseHasher({ key: form(q).key, salt: q.secret, config: {} }, form(q)) === form(q).hash,
  phonepe: (q) => require("@phonepe-pg/pg-sdk-node/dist/common/CommonUtils").CommonUtils.isCallbackValid(...q.secret.split(":"), q.header.authorization),
  polar: throwing((q) => require("@polar-sh/sdk/2026-10").webhooks.validateEvent(q.body, q.header, q.secret)),
  qstash(q) {
    const { Receiver } = require("@upstash/qstash");
    return new Receiver({ currentSigningKey: q.secret, nextSigningKey: "next" }).verify({ signature: q.header["upstash-signature"], body: text(q), url: q.url });
  },
  replicate: (q) => require("replicate").validateWebhook(new Request(q.url, { method: "POST", headers: q.header, body: q.body }), q.secret),
  sanity: (q) => require("@sanity/webhook").isValidSignature(text(q), q.header["sanity-webhook-signature"], q.secret),
  // Load this file directly, because the package's index requires all other Sinch packages.
  sinch: (q) => require("./node_modules/@sinch/sdk-client/dist/utils/authorization.helper").validateWebhookSignature(q.secret, q.header, text(q)),
  telnyx: throwing((q) => require("telnyx/lib/webhooks").unwrapWebhook(text(q), { headers: q.header, key: q.public })),
  truelayer: throwing((q) => require("truelayer-signing").verify({
    publicKeyPem: q.public, signature: q.header["tl-signature"], method: q.method, path: new URL(q.url).pathname, body: text(q), headers: q.header,
  })),
  vonage(q) {
    // The SDK leaves the body's hash to its caller.
    const token = q.header.authorization.slice("Bearer ".length);
    const claims = JSON.parse(Buffer.from(token.split(".")[1], "base64url"));
    return require("@vonage/jwt").verifySignature(token, q.secret) && claims.payload_hash === createHash("sha256").update(q.body).digest("hex");
  },
  webflow: (q) => new (require("webflow-api").WebflowClient)({ accessToken: "key" }).webhooks.verifySignature({ headers: q.header, body: text(q), secret: q.secret }),
  whop: throwing((q) => new (require("@whop/sdk").Whop)({ apiKey: "key" }).webhooks.unwrap(text(q), { headers: q.header, key: btoa(q.secret) })),
  "worldline-connect": worldline(() => require("connect-sdk-nodejs/lib/webhooks/validation").newSignatureValidator),
  "worldline-direct": worldline(() => require("onlinepayments-sdk-nodejs").webhooks.init),
};
