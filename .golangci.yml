version: "2"

run:
  build-tags: [integration, sdks, currentstores, gitea, browsers]

linters:
  default: none
  enable:
    - bidichk
    - bodyclose
    - copyloopvar
    - depguard
    - durationcheck
    - errcheck
    - errorlint
    - fatcontext
    - gocheckcompilerdirectives
    - gochecknoinits
    - govet
    - ineffassign
    - mirror
    - misspell
    - nilerr
    - nilnesserr
    - nolintlint
    - reassign
    - rowserrcheck
    - sloglint
    - sqlclosecheck
    - staticcheck
    - unconvert
    - unused
    - usetesting
    - wastedassign

  settings:
    # Enable all checks except those for naming, comment format and cosmetic rewrites.
    staticcheck:
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -QF1001, -QF1002, -QF1008]

    nolintlint:
      require-explanation: true
      require-specific: true

    # These rules supplement the layer check in docs/layers_test.go.
    depguard:
      rules:
        lock:
          files: ["**/lock/*.go", "!$test"]
          deny:
            - {pkg: net/http, desc: lock must not depend on HTTP}
            - {pkg: database/sql, desc: lock must not depend on a particular store}
            - {pkg: oncegate/lock/, desc: lock must not depend on a particular store}
            - {pkg: oncegate/verify, desc: lock must not parse requests}
            - {pkg: oncegate/keyextract, desc: lock must not parse requests}
        stores:
          files: ["**/lock/store/*store/*.go", "!$test"]
          deny:
            - {pkg: net/http, desc: stores must not depend on HTTP}
            - {pkg: oncegate/verify, desc: stores must not parse requests}
            - {pkg: oncegate/keyextract, desc: stores must not parse requests}
        product:
          files: ["!$test", "!**/internal/testenv/*.go", "!**/storetest/*.go", "!**/gatetest/*.go", "!**/statetest/*.go", "!**/enginetest/*.go", "!**/schematest/*.go", "!**/e2e/**"]
          deny:
            - {pkg: testing$, desc: tests only}
            - {pkg: oncegate/internal/testenv, desc: tests only}
            - {pkg: log$, desc: use log/slog}

  exclusions:
    # Allow ignoring the errors from Close and from printing.
    presets: [std-error-handling]
    rules:
      # Test handlers ignore write errors, and tests compare exact error values.
      - path: _test\.go$
        linters: [bodyclose, errcheck, errorlint]
      # The client returns responses that its callers close.
      - path: transport/forward/
        linters: [bodyclose]
      # Files with the integration tag add their servers to the tests' lists of stores.
      - path: integration_test\.go$
        linters: [gochecknoinits]
