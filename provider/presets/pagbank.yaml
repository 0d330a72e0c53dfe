name: pagbank
title: PagBank
docs: https://developer.pagbank.com.br/reference/confirmar-autenticidade-da-notificacao
payments: true
confidence: medium
sources:
  - https://developer.pagbank.com.br/reference/confirmar-autenticidade-da-notificacao
  - https://developer.pagbank.com.br/discuss/69d2cd025da5f0ad7c330165
  - https://developer.pagbank.com.br/discuss/6a7a48b665f494607f0ca874
checked:
  date: "2026-12"
  read: [signature, key]
unconfirmed:
  - whether a retry has an identical body

verify:
  hash: sha256
  header: x-authenticity-token
  signed: "{secret}-{body}"
  patterns: {"json:/id": ".+"}      # requires valid JSON, which blocks length-extension attacks on the hash
secret:
  what: the account's token
  where: the account > Vendas > Integrações
setup:
  - Use the route's public URL under notification_urls of each order.

key:
  - {json: /id}
  - {digest: body}   # an order has any number of charges, each with its status and its refunds
key_signed: true
stable_retries: unknown
stable_resend: unknown
on_missing_key: forward
tags:
  order: {json: /reference_id}

retries:
  schedule: not known
  disables: unknown
query_fields: ["*"]               # apps and plugins can set a URL for each payment
success: [2xx]
response: ignored
notes:
  - The sandbox is reported to send no signature.
  - Recurring payments (X-Payload-Signature) and PagSeguro's forms with notificationCode can't be verified, and are rejected.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"id":"ORDE_F87334AC-BB8B-42E2-AA85-8579F70AA328","reference_id":"order-1001","created_at":"2026-03-04T02:04:11.69-03:00","customer":{"email":"buyer@example.com"},"charges":[{"id":"CHAR_F1F10115-09F4-4560-85F5-A828D9F96300","status":"PAID","paid_at":"2026-03-04T02:06:07.352-03:00","amount":{"value":5000,"currency":"BRL","summary":{"total":5000,"paid":5000,"refunded":0}},"payment_method":{"type":"PIX"}}]}'
  key: ORDE_F87334AC-BB8B-42E2-AA85-8579F70AA328/sha256-653ecc0f6f9948d0a10aa2480f8b424e3ff62f112bad80f92fc2ad3190caa8d0
  event_id: 8579F70AA328

probe:
  description: a nonexistent order without a charge
  body: '{"id":"oncegate_900000000000001","reference_id":"oncegate-test","charges":[]}'
  event_id: oncegate_900000000000001
