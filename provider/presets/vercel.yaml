name: vercel
title: Vercel
docs: https://vercel.com/docs/webhooks/webhooks-api
payments: false
confidence: medium
sources:
  - https://vercel.com/docs/webhooks/webhooks-api
  - github.com/hookdeck/webhook-skills, read 2026-12-24 (where the secret is found; second-hand)
  - github.com/hookdeck/webhook-skills (the retries; second-hand)
checked:
  date: "2026-11"
  read: [signature, secret]
unconfirmed:
  - whether the ID stays the same on a retry
  - the retry schedule
tested_against: "published vector (independent)"

verify:
  hmac: sha1
  header: x-vercel-signature
secret:
  what: the webhook's secret; for an integration, its client secret
  where: Settings > Webhooks; shown once, when it is created
setup:
  - Create the webhook and choose events and projects.

key:
  - {json: /id}
key_signed: true
stable_retries: "yes"
stable_resend: none
tags:
  type: {json: /type}

sender_timeout: 30s
retries:
  for: 24h
  schedule: exponential backoff
  disables: unknown
success: [2xx]
response: ignored
notes:
  - The secret is shown only once. If you lose it, create a new webhook.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"id":"event_2XqF5example","type":"deployment.created","createdAt":1700000000000,"payload":{"deployment":{"id":"dpl_1","name":"shop","url":"shop-4xq9zt2lm.vercel.app","meta":{"githubCommitRef":"main"}},"team":{"id":"team_1"},"user":{"id":"user_1"},"project":{"id":"prj_1"},"alias":["shop.example"],"links":{"deployment":"https://vercel.com/shop/shop/dpl_1","project":"https://vercel.com/shop/shop"},"target":"production","plan":"pro","regions":["fra1"]},"region":null}'
  key: event_2XqF5example

probe:
  description: an event of the type oncegate.test, which Vercel does not use
  body: '{"id":"event_oncegate_900000000000001","type":"oncegate.test","createdAt":1767225600000,"payload":{}}'
  event_id: 'event_oncegate_900000000000001'
