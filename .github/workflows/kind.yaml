# Follows the first-deployment guide in kind, with the official images and the Dockerfile. This workflow has not run yet, so nothing
# depends on its result. Once it has passed, remove that warning here, in docs/guides/quickstart.md and wherever `demo-kind` is named.
name: kind
on:
  schedule:
    - cron: 47 3 * * *
  workflow_dispatch:
  pull_request:
    paths: [.github/workflows/kind.yaml, docs/examples/kind/**, docs/examples/postgres/Dockerfile, docs/examples/postgres/*.c]
permissions: {contents: read}
concurrency:
  group: kind-${{ github.ref }}
  cancel-in-progress: true

jobs:
  first-deployment:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: actions/setup-go@v5
        with: {go-version: 1.26.x}
      - run: go install sigs.k8s.io/kind@v0.32.0
      # Ubuntu's limits are too low for several nodes: https://kind.sigs.k8s.io/docs/user/known-issues/
      - run: sudo sysctl fs.inotify.max_user_watches=524288 fs.inotify.max_user_instances=512
      - run: make demo-kind
      - name: Re-run on the running deployment
        run: make demo-kind
      - if: failure()
        run: for name in $(kind get clusters); do kind export logs --name "$name" "$RUNNER_TEMP/logs/$name"; done
      - if: failure()
        uses: actions/upload-artifact@v4
        with: {name: kind-logs, path: "${{ runner.temp }}/logs", if-no-files-found: ignore}
      - run: make demo-kind-down
