name: okta
title: Okta event hooks
docs: https://developer.okta.com/docs/concepts/event-hooks/
payments: false
confidence: medium
sources: [https://developer.okta.com/docs/concepts/event-hooks/]
checked:
  date: "2026-11"
  read: [signature, key, retries, timeout, statuses]

verify:
  token: true
  header: Authorization           # the whole header value is the secret
secret:
  what: a secret of your choice, the whole value of Authorization
  where: Admin Console > Workflow > Event Hooks > the hook
setup:
  - Create the hook with the authentication field Authorization, and verify it. The app must respond to the challenge.

each: /data/events
split_batches: true
key:
  - {json: /uuid}
key_signed: false
stable_retries: "yes"
stable_resend: none

handshakes:
  - name: verification
    methods: [GET]
    unsigned: true
    when: {header: X-Okta-Verification-Challenge, present: true}
sender_timeout: 3s
retries:
  for: 1m
  schedule: one retry
  final: ["4xx"]
  disables: unknown
success: ["200", "204"]
statuses: {unverified: 503, unkeyed: 503, mismatch: 503, malformed: 503}
response: ignored
notes:
  - The secret authenticates the sender, but nothing is signed.
  - This preset is not for inline hooks, whose response controls the login.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"eventType":"com.okta.event_hook","eventTypeVersion":"1.0","source":"https://shop.okta.com/api/v1/eventHooks/who8tsqyrhCdmetzx135","eventId":"b5a188b9-5ece-4636-b041-482ffda96311","data":{"events":[{"uuid":"f790999f-fe87-467a-9880-6982a583986c","eventType":"user.session.start","published":"2024-01-01T10:00:00Z","version":"0","displayMessage":"User login to Okta","severity":"INFO","actor":{"id":"00u1qw1mqitPHM8AJ0g7","type":"User","alternateId":"jane@example.com","displayName":"Jane Doe"},"client":{"ipAddress":"192.0.2.10","device":"Computer"},"outcome":{"result":"SUCCESS","reason":null},"target":null,"transaction":{"type":"WEB","id":"XgSxBLwFqzl"}}]},"cloudEventsVersion":"0.1","eventTime":"2024-01-01T10:00:00Z","contentType":"application/json"}'
  key: f790999f-fe87-467a-9880-6982a583986c

probe:
  description: an event of the type oncegate.test, which Okta does not use
  body: '{"eventType":"com.okta.event_hook","eventTypeVersion":"1.0","source":"https://oncegate-test.invalid/","eventId":"00000000-0000-0000-0000-000000000000","data":{"events":[{"uuid":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","eventType":"oncegate.test"}]}}'
  event_id: '0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
