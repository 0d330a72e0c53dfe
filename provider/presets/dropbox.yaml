name: dropbox
title: Dropbox
docs: https://www.dropbox.com/developers/reference/webhooks
payments: false
confidence: medium
sources: [https://www.dropbox.com/developers/reference/webhooks]
checked:
  date: "2026-11"
  read: [signature, key]

verify:
  hmac: sha256
  header: X-Dropbox-Signature
secret:
  what: the app secret
  where: App Console > the app > Settings
setup:
  - Add the URL under Webhooks. The app has to send the challenge back.

run: latest                       # a notification says only which accounts changed; two real ones can be equal
object: {digest: body}
key_signed: true
stable_retries: none
stable_resend: none
handshakes:
  - name: challenge
    methods: [GET]
    unsigned: true
    when: {query: challenge, present: true}
sender_timeout: 10s
retries:
  for: 24h
  schedule: exponential
  disables: after too many failures
success: [2xx]
response: ignored
notes:
  - Any key would lose changes; have the handler ask for what is new since its cursor, which may be done twice.
  - Notifications that name the same accounts run one at a time; those whose lists only overlap do not, unless the route has a turn with a constant key.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"list_folder":{"accounts":["dbid:AAH4f99T0taONIb-OurWxbNQ6ywGRopQngc"]},"delta":{"users":[12345678]}}'
  event_id: dbid:AAH4f99T0taONIb-OurWxbNQ6ywGRopQngc

probe:
  description: 'a notification that names an account which nobody has; a handler that asks for its changes finds none'
  body: '{"list_folder":{"accounts":["dbid:oncegate_900000000000001"]},"delta":{"users":[]}}'
  event_id: 'dbid:oncegate_900000000000001'
