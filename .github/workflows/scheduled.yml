name: Long tests

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    name: make ${{ matrix.target }}
    runs-on: ubuntu-latest
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        target: [bad-days, bad-days-brokers, dist-check, faults, flood, fuzz, model, mutations, test-kafka, test-large, test-sdks, test-whole]
    steps:
      - uses: actions/checkout@v5
      - run: docker build --tag oncegate-dev --file .devcontainer/Dockerfile scripts
      - run: >-
          docker run --rm --init --privileged --shm-size 6g --volume /tmp
          --volume "$PWD:/src" --workdir /src oncegate-dev sh -c 'apt-get update && make ${{ matrix.target }}'
