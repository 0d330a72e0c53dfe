name: elevenlabs
title: ElevenLabs
docs: https://elevenlabs.io/docs/product-guides/administration/webhooks
payments: false
confidence: medium
sources:
  - github.com/elevenlabs/elevenlabs-js src/wrapper/webhooks.ts
  - github.com/triggerdotdev/trigger.dev packages/core/src/v3/webhooks/index.ts
  - github.com/hookdeck/webhook-skills
checked:
  date: "2026-12"
  read: [signature]

verify:
  hmac: sha256
  header: ElevenLabs-Signature
  list: ","
  format: "t={time},v0={hex}"
  signed: "{time}.{body}"
  time: {unit: s, tolerance: 30m}
secret:
  what: the webhook's secret, wsec_...
  where: Settings > Webhooks; it is shown once
setup:
  - Create a webhook with the route's public URL and the method HMAC.

key:
  - {json: /type}
  - {json: /event_timestamp, optional: true}
  - {first: [{json: /data/conversation_id}, {json: /data/request_id}, {json: /data/voice_id}]}
key_signed: true
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
tags:
  type: {json: /type}

retries:
  schedule: only for some events, and if retries are switched on
  disables: after 10 failures in a row
success: ["200"]
# Keep the sender retrying, so that no event is lost while a wrong secret is fixed.
statuses: {unverified: 503, unkeyed: 503, mismatch: 503, malformed: 503}
on_store_outage: forward
on_overload: forward
response: ignored
notes:
  - "post_call_audio contains the whole recording: raise max_body."
  - ElevenLabs may not retry, so deliveries are forwarded without deduplication while the store is down.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"type":"post_call_transcription","event_timestamp":1772600767,"data":{"agent_id":"agent_4k7m2p9x","conversation_id":"conv_8w3n6r1t5y9b2d","status":"done","transcript":[{"role":"user","message":"Where is my order?"}]}}'
  key: post_call_transcription/#1772600767/conv_8w3n6r1t5y9b2d

probe:
  description: an event with the invented type or status oncegate_test
  body: '{"type":"oncegate_test","event_timestamp":1767225600,"data":{"request_id":"oncegate_900000000000001"}}'
  event_id: oncegate_900000000000001
