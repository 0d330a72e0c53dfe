name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    name: make test on ${{ matrix.system }} with Go ${{ matrix.go }}
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, macos-latest]
        go: [1.26.x, stable]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ matrix.go }}
          check-latest: true
      - run: make test

  lint:
    name: make lint
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: 1.26.x
          check-latest: true
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends php-codesniffer
      - run: make lint

  test-all:
    name: make test-all
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      # The tests use Debian 12's packages, so they run in the dev container's image.
      - run: docker build --tag oncegate-dev --file .devcontainer/Dockerfile scripts
      - run: >-
          docker run --rm --init --privileged --shm-size 6g --volume /tmp
          --volume "$PWD:/src" --workdir /src oncegate-dev sh -c 'apt-get update && make test-all'
