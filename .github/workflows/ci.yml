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
        go: [1.27.x, stable]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ matrix.go }}
          check-latest: true
      - run: make test

  lint:
    name: make lint
    # Later releases of Ubuntu have no php-codesniffer.
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends php-codesniffer
      - run: make lint

  # The other tests see only Debian 12's systemd. Keep the oldest system that install.md names in this list.
  package:
    name: the service starts and restarts on ${{ matrix.system }}
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    strategy:
      matrix:
        system: [ubuntu-22.04, ubuntu-latest]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
      - run: make dist SYSTEMS=linux ARCHES=amd64 IMAGES=no
      - run: |
          sudo sh dist/install.sh dist
          sudo cp deploy/linux/oncegate.yaml /etc/oncegate
          echo "STRIPE_WEBHOOK_SECRET=whsec_$(openssl rand -hex 16)" | sudo tee -a /etc/oncegate/env
          sudo systemctl start oncegate
          timeout 60 sh -c 'until oncegate healthcheck; do sleep 1; done'
      - name: The port stays open during a restart and a crash, and closes when oncegate cannot start or is stopped
        run: |
          # A socket has the same inode for as long as it is open.
          socket() { ss --no-header --listening --tcp --extended 'sport = 8080' | grep -o 'ino:[0-9]*' || true; }
          respond() { curl --silent --show-error --max-time 60 --output /dev/null http://127.0.0.1:8080/; }
          first=$(socket)
          test -n "$first"
          sudo systemctl restart oncegate
          respond
          sudo systemctl kill --kill-who main --signal SIGKILL oncegate
          sleep 0.5
          respond
          test "$(socket)" = "$first"

          echo 'nonsense: true' | sudo tee -a /etc/oncegate/oncegate.yaml
          sudo systemctl restart oncegate || true
          timeout 60 sh -c 'while ss --listening --tcp --numeric | grep :8080; do sleep 1; done'

          sudo cp deploy/linux/oncegate.yaml /etc/oncegate
          sudo systemctl restart oncegate
          timeout 60 sh -c 'until oncegate healthcheck; do sleep 1; done'
          sudo systemctl stop oncegate
          test -z "$(socket)"

  test-all:
    name: make test-all
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      # The tests use Debian 12's packages, so they run in the dev container's image.
      - run: docker build --tag oncegate-dev --file .devcontainer/Dockerfile scripts
      - run: >-
          docker run --rm --init --privileged --shm-size 6g --volume /tmp
          --volume "$PWD:/src" --workdir /src oncegate-dev sh -c 'apt-get update && make test-all'
