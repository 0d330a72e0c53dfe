version: "2"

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
    # All but what is a matter of taste: comments' wording, and quick fixes that
    # make no difference.
    staticcheck:
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -QF1001, -QF1002, -QF1008]

    nolintlint:
      require-explanation: true
      require-specific: true

    # The packages' arrows point only downwards.
    depguard:
      rules:
        lock:
          files: ["**/lock/*.go", "!$test"]
          deny:
            - {pkg: net/http, desc: lock knows nothing of HTTP}
            - {pkg: database/sql, desc: lock knows no store}
            - {pkg: oncegate/lock/, desc: lock knows no store}
            - {pkg: oncegate/proxy, desc: arrows point downwards}
            - {pkg: oncegate/verify, desc: lock takes keys as they are}
            - {pkg: oncegate/keyextract, desc: lock takes keys as they are}
            - {pkg: oncegate/provider, desc: lock knows no provider}
            - {pkg: oncegate/config, desc: lock knows no configuration}
        stores:
          files: ["**/lock/*lock/*.go", "!$test"]
          deny:
            - {pkg: net/http, desc: a store knows nothing of HTTP}
            - {pkg: oncegate/proxy, desc: arrows point downwards}
            - {pkg: oncegate/verify, desc: a store takes keys as they are}
            - {pkg: oncegate/keyextract, desc: a store takes keys as they are}
            - {pkg: oncegate/provider, desc: a store knows no provider}
            - {pkg: oncegate/config, desc: a store knows no configuration}
        verify:
          files: ["**/verify/*.go", "!$test"]
          deny:
            - {pkg: oncegate/lock, desc: verify knows no stores}
            - {pkg: oncegate/keyextract, desc: verify and keyextract don't know each other}
            - {pkg: oncegate/proxy, desc: arrows point downwards}
            - {pkg: oncegate/provider, desc: arrows point downwards}
            - {pkg: oncegate/config, desc: arrows point downwards}
        keyextract:
          files: ["**/keyextract/*.go", "!$test"]
          deny:
            - {pkg: oncegate/lock$, desc: keyextract knows no stores}
            - {pkg: oncegate/verify, desc: verify and keyextract don't know each other}
            - {pkg: oncegate/proxy, desc: arrows point downwards}
            - {pkg: oncegate/provider, desc: arrows point downwards}
            - {pkg: oncegate/config, desc: arrows point downwards}
        product:
          files: ["!$test", "!**/internal/testenv/*.go", "!**/locktest/*.go", "!**/e2e/**"]
          deny:
            - {pkg: testing$, desc: tests only}
            - {pkg: oncegate/internal/testenv, desc: tests only}
            - {pkg: log$, desc: log/slog}

  exclusions:
    # Close after a read, and printing to a terminal, have no one to tell.
    presets: [std-error-handling]
    rules:
      # A test's app writes to whoever still listens, and means one error value
      # when it compares with one.
      - path: _test\.go$
        linters: [bodyclose, errcheck, errorlint]
      # A client hands its answers on to who closes them.
      - path: transport/forward/
        linters: [bodyclose]
