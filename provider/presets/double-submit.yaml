name: double-submit
title: An app's own form, submitted twice
docs: https://html.spec.whatwg.org/multipage/form-control-infrastructure.html#form-submission-algorithm
payments: false
confidence: high
sources:
  - Laravel 8, its session and CSRF middleware
checked:
  date: "2026-12-25"
  read: [signature, key]

# The app authenticates visitors. Each route must set caller to separate their submissions.
verify: {none: true}
secret:
  what: none; the app authenticates visitors, and caller separates their submissions
setup:
  - Set caller to the session cookie or the form's CSRF token. No other setup is needed.
caller_required: true
window: 30s

methods: [POST, PUT, PATCH, DELETE]
# The caller is prepended to this key.
key:
  - {digest: submission}
key_signed: false
stable_retries: none
stable_resend: "yes"

# Matches the default timeout of nginx.
sender_timeout: 60s
retries:
  never: true
  schedule: no automatic retries; the visitor clicks again
  disables: never
success: [2xx]
on_missing_key: forward
on_mismatch: replay
on_store_outage: forward
on_overload: forward
on_unknown: retry
replay_headers:
  [Refresh, X-Frame-Options, X-Content-Type-Options, Referrer-Policy, Access-Control-Allow-Origin, Access-Control-Allow-Credentials,
   X-Inertia, X-Inertia-Location, HX-Redirect, HX-Location, HX-Refresh, HX-Trigger]
response: the page or the redirect that the visitor gets
notes:
  - Requests with the same caller, path and body within the window count as one submission, even if the visitor meant to send two.
  - Set-Cookie is never stored. A second click receives it only if it was waiting for the first click on the same replica.
  - 'Laravel re-encrypts its session cookie in each response. Use "caller: {form: _token}", which stays the same for the whole session.'
  - A redirect counts as success unless the route's success setting excludes it.

sample:
  method: POST
  header:
    Content-Type: application/x-www-form-urlencoded
    Authorization: Bearer visitor-1
  body: 'course=go-in-a-week&seats=1&cart=5f1c9a7e'
  event_id: 5f1c9a7e

probe:
  description: a form with no CSRF token and no field that a handler uses
  header:
    Authorization: Bearer oncegate-test
  body: 'oncegate=test-0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
