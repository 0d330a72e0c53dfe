version: 2
updates:
  # The end-to-end modules require the root module, so they must be updated with it.
  - package-ecosystem: gomod
    directories: [/, /e2e, /e2e/*, /scripts/tools]
    schedule:
      interval: weekly
    groups:
      modules:
        patterns: ["*"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ["*"]

  - package-ecosystem: docker
    directories: [/, /.devcontainer]
    schedule:
      interval: weekly
    groups:
      images:
        patterns: ["*"]
