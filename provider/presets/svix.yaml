name: svix
title: Svix
docs: https://docs.svix.com/receiving/introduction
payments: false
confidence: high
tested_against: github.com/svix/svix-webhooks
sources:
  - https://docs.svix.com/receiving/verifying-payloads/how-manual
  - https://docs.svix.com/retries
  - github.com/svix/svix-webhooks server/svix-server/src/worker.rs (v1a)
checked:
  date: "2026-12"
  read: [signature, key, retries, timeout, statuses, secret]

verify:
  any:
    - hmac: sha256
      format: "v1,{base64}"
      encoding: whsec
      <<: &svix
        header: svix-signature
        list: " "
        signed: "{header:svix-id}.{time}.{body}"
        time: {header: svix-timestamp, unit: s, tolerance: 5m}
    - hmac: sha256
      format: "v1,{base64}"
      encoding: whsec
      <<: &standard               # white-label senders use these headers
        header: webhook-signature
        forbidden_headers: [svix-id]         # otherwise the key could be read from an unsigned header
        list: " "
        signed: "{header:webhook-id}.{time}.{body}"
        time: {header: webhook-timestamp, unit: s, tolerance: 5m}
    - {ed25519: true, format: "v1a,{base64}", encoding: whpk, <<: *svix}
    - {ed25519: true, format: "v1a,{base64}", encoding: whpk, <<: *standard}
secret:
  what: the endpoint's secret, whsec_..., or its public key, whpk_...
  where: the sender's webhook portal > the endpoint > Signing Secret
setup:
  - Add an endpoint in the sender's portal.

key:
  - first: [{header: svix-id}, {header: webhook-id}]
key_signed: true
stable_retries: "yes"
stable_resend: "yes"

sender_timeout: 15s
retries:
  for: 28h
  schedule: after 0, 5 s, 5 min, 30 min, 2, 5, 10, 10 h
  disables: after 5 days of failures
content_types: [application/*+json]
success: [2xx]
changes_on_retry:
  - svix-timestamp and svix-signature (each retry is re-signed)
response: ignored, but shown in the sender's dashboard
notes:
  - A replay from the sender's dashboard keeps its ID and receives the stored response.

sample:
  method: POST
  header:
    Content-Type: application/json
    svix-id: msg_p5jXN8AQM9LWM0D4loKWxJek
  body: '{"type":"user.created","data":{"id":"u_1"}}'
  key: msg_p5jXN8AQM9LWM0D4loKWxJek

probe:
  description: 'an event of the type oncegate.test'
  header:
    svix-id: 'msg_oncegate_900000000000001'
  body: '{"type":"oncegate.test","data":{}}'
  event_id: 'msg_oncegate_900000000000001'
