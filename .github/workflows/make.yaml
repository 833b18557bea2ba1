# Runs make targets on Linux, as one job of the pull request or soak workflow.
name: make
on:
  workflow_call:
    inputs:
      targets: {description: Targets for .ci/stages, type: string, required: true}
      cache: {description: Jobs with the same value share a build cache, type: string, required: true}
      host: {description: Run as root on the runner itself. The containers sandbox needs that, type: boolean, default: false}
permissions: {contents: read}

jobs:
  make:
    runs-on: ubuntu-24.04
    timeout-minutes: 140
    # .ci/packages uses Debian's package names, and Ubuntu's AppArmor profiles keep the DNS servers out of temporary directories.
    container:
      image: ${{ !inputs.host && 'buildpack-deps:bookworm' || '' }}
      options: --init
    defaults: {run: {shell: bash}}
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false, fetch-depth: 0}
      - uses: actions/setup-go@v5
        with: {go-version: 1.26.x, cache: false}
      - uses: mamba-org/setup-micromamba@v2
        with: {init-shell: none}
      - uses: actions/cache@v4
        with:
          key: ${{ inputs.cache }}-${{ hashFiles('**/*.sum', 'cmd/sandbox/controlplane/**', 'cmd/sandbox/internal/binaries/**') }}
          restore-keys: ${{ inputs.cache }}-
          path: |
            ~/.cache/go-build
            ~/.cache/quorate/bin
      - name: make ${{ inputs.targets }}
        env:
          TARGETS: ${{ inputs.targets }}
        run: |
          git config --global --add safe.directory '*'
          read -r -a targets <<< "$TARGETS"
          ((EUID != 0)) || exec .ci/stages "${targets[@]}"
          sudo modprobe br_netfilter # for Service IPs in the containers sandbox
          trap 'sudo chown -R "$USER" ~/.cache bin' EXIT
          sudo env CI=true HOME="$HOME" PATH="$PATH" .ci/stages "${targets[@]}"
      - if: failure()
        uses: actions/upload-artifact@v4
        with: {name: "test-logs-${{ hashFiles('bin/test-results') }}", path: bin/test-logs, if-no-files-found: ignore}
