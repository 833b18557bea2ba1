# Runs the stages of `.ci/run --full` as parallel jobs. Runs on main fill the caches that pull requests read.
name: pull request
on:
  pull_request:
  push:
    branches: [main]
permissions: {contents: read}
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - {name: unit, targets: test-python test-unit test-wide}
          - {name: lint, targets: lint generate-check docs}
          - {name: race, targets: test-race test-lock test-browser}
          - {name: integration, targets: test-integration test-names}
          - {name: containers, targets: test-containers}
    uses: ./.github/workflows/make.yaml
    with:
      targets: ${{ matrix.targets }}
      cache: ${{ matrix.name }}
      host: ${{ matrix.name == 'containers' }}

  macos:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false, fetch-depth: 0}
      - uses: actions/setup-go@v5
        with: {go-version: 1.26.x}
      - name: make test and make install, with only Go and the system's tools
        run: |
          PATH="$(go env GOROOT)/bin:/usr/bin:/bin:/usr/sbin:/sbin"
          make test
          make install PREFIX="$RUNNER_TEMP/quorate"
