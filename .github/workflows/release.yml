name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  publish:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
          cache: false
      - name: Build
        env:
          KEY: ${{ secrets.SIGNING_KEY }}
        run: |
          echo "${KEY:?add the secret SIGNING_KEY}" >"$RUNNER_TEMP/release.key"
          make dist VERSION="$GITHUB_REF_NAME" REVISION="$GITHUB_SHA" SIGNING_KEY="$RUNNER_TEMP/release.key"
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          printenv GH_TOKEN | buildah login --username "$GITHUB_ACTOR" --password-stdin ghcr.io
          scripts/push-image "docker://ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
          scripts/push-image "docker://ghcr.io/${GITHUB_REPOSITORY,,}:latest"
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file CHANGELOG.md dist/*
