name: apple-app-store-v2
title: Apple App Store Server Notifications V2
docs: https://developer.apple.com/documentation/appstoreservernotifications/app-store-server-notifications-v2
payments: true
confidence: high
tested_against: "npm @apple/app-store-server-library"
sources:
  - github.com/apple/app-store-server-library-node jws_verification.ts
  - https://developer.apple.com/tutorials/data/documentation/appstoreservernotifications/responding-to-app-store-server-notifications
  - https://developer.apple.com/forums/thread/700173
checked:
  date: "2026-12"
  read: [signature, key, retries, statuses, secret]
unconfirmed:
  - whether a retry is re-signed

params:
  bundle_id:
    description: the app's bundle ID; several are separated by spaces
    type: text
    pattern: "[A-Za-z0-9.-]+( [A-Za-z0-9.-]+)*"
    required: true
    example: com.example.shop
  environment:
    description: Production, Sandbox, or both separated by a space
    type: text
    pattern: (Production|Sandbox)( (Production|Sandbox))?
    default: Production Sandbox
    example: Production

verify:
  jwt: ES256
  json: /signedPayload
  keys:
    roots: 63343abfb89a6a03ebb57e9b3f5fa7be7c4f5c756f3017b3a8c488c3653e9179   # Apple Root CA - G3, until 2039
    leaf_oid: 1.2.840.113635.100.6.11.1     # only the App Store: this root also issues developer certificates
    issuer_oid: 1.2.840.113635.100.6.2.1
  claims:
    no_expiry: true
    payload:                                # in data, summary, appData or externalPurchaseToken
      "/*/bundleId": "{param:bundle_id}"
      "/*/environment?": "{param:environment}"
secret:
  what: none; each notification includes a certificate chain, which must lead to Apple's root
setup:
  - In App Store Connect > the app > App Information > App Store Server Notifications, enter the route's public URL and
    choose Version 2.

key:
  - first:
      - {jws: /signedPayload, json: /signedPayload/data/environment}
      - {jws: /signedPayload, json: /signedPayload/summary/environment}
      - {jws: /signedPayload, json: /signedPayload/appData/environment}
    optional: true
  - {jws: /signedPayload, json: /signedPayload/notificationUUID}
key_signed: true
stable_retries: "yes"
stable_resend: none
tags:
  type: {jws: /signedPayload, json: /signedPayload/notificationType}

retries:
  for: 157h
  first: 1h
  schedule: 5 retries, at intervals of 1, 12, 24, 48 and 72 h; no retries in the sandbox
  disables: unknown
success: ["200", "201", "202", "203", "204", "205", "206"]
response: ignored
notes:
  - Sandbox purchases are free and are signed like real ones. Set the environment parameter to Production unless the app checks the environment.
  - Version 1 notifications are not signed, and are rejected.
  - Certificate revocation is not checked. Fields outside signedPayload are not signed.
  - The sample's signedPayload becomes a JWS when it is signed. It has no signedTransactionInfo, which only Apple can
    make.

sample:
  method: POST
  header: {Content-Type: application/json}
  body: '{"signedPayload":{"notificationType":"DID_RENEW","notificationUUID":"7e3fb20b-4cdb-47cc-936d-99d65f608138","version":"2.0","signedDate":1772600767000,"data":{"appAppleId":6462423041,"bundleId":"com.example.shop","bundleVersion":"12","environment":"Production","status":1}}}'
  key: Production/7e3fb20b-4cdb-47cc-936d-99d65f608138

probe:
  description: an event with the invented type or status ONCEGATE_TEST
  body: '{"signedPayload":{"notificationType":"ONCEGATE_TEST","notificationUUID":"0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942","version":"2.0","signedDate":1767225600000,"data":{"bundleId":"oncegate.test"}}}'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
