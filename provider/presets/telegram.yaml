name: telegram
title: Telegram bots
docs: https://core.telegram.org/bots/api#setwebhook
payments: false
confidence: high
tested_against: "npm grammy (independent)"
sources:
  - github.com/tdlib/telegram-bot-api telegram-bot-api/WebhookActor.cpp
  - github.com/tdlib/telegram-bot-api (the retries)
checked:
  date: "2026-11"
  read: [signature, key, retries, statuses]

verify:
  token: true
  header: X-Telegram-Bot-Api-Secret-Token
secret:
  what: a token that you choose, not the bot token
  where: pass it to setWebhook as secret_token
setup:
  - Call setWebhook with url and secret_token.

key:
  - {json: /update_id}            # IDs are unique per bot, so use one route per bot
key_signed: false
stable_retries: "yes"
stable_resend: none
on_mismatch: replay           # the body is unsigned, so rejecting a changed body adds no security

sender_timeout: 30s
retries:
  for: 24h
  schedule: immediately, then 2, 4, 8 s ... up to 2 min, for about 24 h
  final: ["410 for 23 h"]
  disables: after 23 h of 410
success: [2xx]
response: a 2xx body may contain a Bot API call, which Telegram executes
needs_app_response: true
notes:
  - The secret authenticates the sender, but nothing is signed.
  - A failing update delays later updates from the same chat.
  - Telegram drops a checkout or shipping query after 150 s.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"update_id":10000,"message":{"date":1441645532,"chat":{"id":1111111,"type":"private","first_name":"Jane","username":"jane"},"message_id":1365,"text":"/start","from":{"id":1111111,"is_bot":false,"first_name":"Jane","username":"jane","language_code":"en"},"entities":[{"offset":0,"length":6,"type":"bot_command"}]}}'
  key: "#10000"

probe:
  description: an empty update
  body: '{"update_id":900000000000001,"oncegate_test":{}}'
  event_id: '900000000000001'
