name: Long tests

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    name: ${{ matrix.suite }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        suite: [bad-days, bad-days-brokers, bench-check, browsers, cluster, containers, current-stores, dist-check, faults, fleet, flood, fuzz, gitea, kafka, large, model, mutations, mysql, races, sdks, secrets, servers, upgrade, urls, whole]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the suite upgrade builds an old commit
      - run: docker build --tag oncegate-dev --file .devcontainer/Dockerfile scripts
      - run: >-
          docker run --rm --init --privileged --shm-size 6g --volume /tmp
          --volume "$PWD:/src" --workdir /src oncegate-dev sh -c 'apt-get update && make long SUITE=${{ matrix.suite }}'
