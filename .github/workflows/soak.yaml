# Runs each shard of `make soak` (.ci/stages.txt) as a job.
name: soak
on:
  schedule:
    - cron: 17 2 * * *
  workflow_dispatch:
permissions: {contents: read}
concurrency: soak

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      shards: ${{ steps.list.outputs.shards }}
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - id: list
        run: |
          shards=$(jq --raw-input --null-input --compact-output '[inputs | capture("^soak/(?<name>[^ ]+) +(?<kind>[a-z]+)")]' .ci/stages.txt)
          echo "shards=$shards" >> "$GITHUB_OUTPUT"

  shard:
    name: ${{ matrix.name }}
    needs: list
    strategy:
      fail-fast: false
      max-parallel: 10
      matrix:
        include: ${{ fromJSON(needs.list.outputs.shards) }}
    uses: ./.github/workflows/make.yaml
    with:
      targets: soak/${{ matrix.name }}
      cache: ${{ matrix.kind == 'containers' && 'containers' || matrix.kind == 'race' && 'race' || 'integration' }}
      host: ${{ matrix.kind == 'containers' || matrix.name == 'sandbox' }}
