name: supabase-auth
title: Supabase Auth Hooks
docs: https://supabase.com/docs/guides/auth/auth-hooks
payments: false
confidence: high
tested_against: github.com/standard-webhooks/standard-webhooks/libraries
sources: [github.com/supabase/auth internal/hooks/hookshttp/hookshttp.go, https://supabase.com/docs/guides/auth/auth-hooks]
checked:
  date: "2026-11"
  read: [signature, key, retries, timeout, statuses]
mode: observe
mode_reason: webhook-id changes on each retry, and no other field identifies the call, so there is no safe key

verify:
  hmac: sha256
  header: webhook-signature
  list: " "                     # signatures are separated by a comma and a space
  format: "v1,{base64}"
  signed: "{header:webhook-id}.{time}.{body}"
  time: {header: webhook-timestamp, unit: s, tolerance: 5m}
  encoding: whsec               # "v1,whsec_..." as Supabase shows it
secret:
  what: the hook's secret, v1,whsec_...
  where: Dashboard > Authentication > Hooks
setup:
  - Add a hook of the type HTTPS and generate its secret.

key_signed: true
stable_retries: "no"
stable_resend: none
sender_timeout: 5s
retries:
  for: 5s
  schedule: 3 attempts within 5 s in all
  final: ["400", "401"]
  disables: never
success: ["200", "202", "204"]
changes_on_retry:
  - webhook-id, webhook-timestamp and webhook-signature
response: decides the sign-in; JSON with Content-Type application/json
needs_app_response: true
notes:
  - Supabase joins several secrets with |. In oncegate, configure them as a list.

sample:
  method: POST
  header: {Content-Type: application/json, webhook-id: 2f8c5c56-6a1f-4b0e-9d6f-0a4f0a0f7f11}
  body: '{"user_id":"8ccaa7af-909f-44e7-84cb-67cdccb56be6","claims":{"role":"authenticated","aud":"authenticated","exp":1704106800,"iat":1704103200,"sub":"8ccaa7af-909f-44e7-84cb-67cdccb56be6","email":"jane@example.com","phone":"","app_metadata":{},"user_metadata":{},"aal":"aal1","session_id":"4b938a09-5372-4177-a314-cfa292099ea2","is_anonymous":false},"authentication_method":"password"}'
  event_id: 8ccaa7af-909f-44e7-84cb-67cdccb56be6

probe:
  description: a hook for a nonexistent user, which the app may reject
  header:
    webhook-id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
  body: '{"user_id":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","claims":{},"authentication_method":"oncegate_test"}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
