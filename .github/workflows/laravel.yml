# These tests use Debian's testing suite, which cannot be pinned. They can fail without a change
# here, so they are not in ci.yml, which a release waits for.
name: Current Laravel

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test-laravel:
    name: make test-laravel
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - run: docker build --tag oncegate-dev --file .devcontainer/Dockerfile scripts
      - run: >-
          docker run --rm --init --privileged --shm-size 6g --volume /tmp
          --volume "$PWD:/src" --workdir /src oncegate-dev sh -c 'apt-get update && make test-laravel'
