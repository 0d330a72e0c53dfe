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

# The app authenticates its own visitors. The caller, which every route has to
# name, keeps their submissions apart.
verify: {none: true}
secret:
  what: none; the app authenticates its visitors, and caller keeps them apart
setup:
  - Nothing. Name the session's cookie, or the form's CSRF token, under caller.
caller_required: true
window: 30s

methods: [POST, PUT, PATCH, DELETE]
# The caller is put before this part.
key:
  - {digest: submission}
key_signed: false
stable_retries: none
stable_resend: "yes"

# As long as nginx waits by default.
sender_timeout: 60s
retries:
  never: true
  schedule: none; a person clicks again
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
  - The same caller, path and body within the window are one submission, also where the visitor meant two.
  - Set-Cookie is never stored. Only a second click that waits for the first in the same process gets it.
  - 'Laravel encrypts its session cookie anew with each answer; "caller: {form: _token}" stays the same all session.'
  - A redirect counts as success, unless the route's success says otherwise.

sample:
  method: POST
  header:
    Content-Type: application/x-www-form-urlencoded
    Authorization: Bearer visitor-1
  body: 'course=go-in-a-week&seats=1&cart=5f1c9a7e'
  event_id: 5f1c9a7e

probe:
  description: a form without a CSRF token, and with no field that a handler knows
  header:
    Authorization: Bearer oncegate-test
  body: 'oncegate=test-0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942'
  event_id: 0c9a7e5d-51e0-4b7a-9d21-6a0f3c58e942
