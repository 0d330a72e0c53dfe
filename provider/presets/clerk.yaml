name: clerk
title: Clerk
docs: https://clerk.com/docs/guides/development/webhooks/overview
payments: false
confidence: high
tested_against: "npm @clerk/backend"
sources:
  - https://clerk.com/docs/guides/development/webhooks/overview
  - https://docs.svix.com/retries
  - github.com/hookdeck/webhook-skills, read 2026-12-24 (where the secret is found; second-hand)
checked:
  date: "2026-11"
  read: [signature, key, retries, timeout, statuses, secret]

verify:
  hmac: sha256
  header: svix-signature
  list: " "
  format: "v1,{base64}"
  signed: "{header:svix-id}.{time}.{body}"
  time: {header: svix-timestamp, unit: s, tolerance: 5m}
  encoding: whsec
secret:
  what: the endpoint's signing secret, whsec_...
  where: Dashboard > Webhooks > the endpoint > Signing Secret
setup:
  - Add an endpoint and choose its events.

key:
  - {header: svix-id}
key_signed: true
stable_retries: "yes"
stable_resend: "yes"
tags:
  type: {json: /type}
  user: {json: /data/id}

sender_timeout: 15s
retries:
  for: 28h
  schedule: after 0, 5 s, 5 min, 30 min, 2, 5, 10, 10 h
  disables: after 5 days of failures
success: [2xx]
changes_on_retry:
  - svix-timestamp and svix-signature (each retry is re-signed)
response: ignored
notes:
  - data.id identifies the user or session. Using it as the key would drop every later change.

sample:
  method: POST
  header: {Content-Type: application/json, svix-id: msg_2abcDEFghiJKLmnoPQRstuVWX}
  body: '{"data":{"id":"user_29w83sxmDNGwOuEthce5gg56FcC","object":"user","first_name":"Jane","last_name":"Doe","username":null,"external_id":null,"image_url":"https://img.clerk.com/example","primary_email_address_id":"idn_29w83yL7CwVl","email_addresses":[{"id":"idn_29w83yL7CwVl","object":"email_address","email_address":"jane@example.com","linked_to":[],"verification":{"status":"verified","strategy":"email_code"}}],"phone_numbers":[],"external_accounts":[],"password_enabled":true,"two_factor_enabled":false,"public_metadata":{},"private_metadata":{},"unsafe_metadata":{},"last_sign_in_at":null,"created_at":1704103200000,"updated_at":1704103200100},"object":"event","type":"user.created","instance_id":"ins_2g7np7Hrk0SN6kj5EDMLDaKNL0S","timestamp":1704103200123}'
  key: msg_2abcDEFghiJKLmnoPQRstuVWX

probe:
  description: an event of the type oncegate.test, which Clerk does not use
  header:
    svix-id: 'msg_oncegate_900000000000001'
  body: '{"data":{"id":"oncegate_test","object":"oncegate_test"},"object":"event","type":"oncegate.test"}'
  event_id: 'msg_oncegate_900000000000001'
