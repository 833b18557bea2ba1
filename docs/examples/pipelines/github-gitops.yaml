# .github/workflows/bank.yaml, for a deployment whose overlays Argo CD or Flux syncs: checks a pull request, and rolls it out once it is
# merged and synced. The repository has the topology in bank/bank.yaml, and the output of `quorate render` in rendered. Runners need git,
# quorate and network access to the clusters. Make the job `plan` a required check. Restrict the environment `bank` to the main branch, and
# store the secret APPLY_KUBECONFIG in it. For the file bank/allow-removal, see "Approve a scale-down" in docs/guides/pipelines.md.
name: bank
on:
  pull_request: {branches: [main]} # no path filter: a required check that never starts blocks the pull request
  push: {branches: [main], paths: ["bank/**", "rendered/**"]}
permissions: {contents: read}

jobs:
  plan:
    if: github.event_name == 'pull_request'
    runs-on: [self-hosted, plans]
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false, fetch-depth: 2}
      # Write to a fresh directory, never to the checkout: a pull request can contain symlinks to arbitrary files.
      - env: {ACCESS: "${{ secrets.PLAN_KUBECONFIG }}"}
        run: |
          rm -rf "$RUNNER_TEMP/bank"
          mkdir -m 700 "$RUNNER_TEMP/bank"
          (umask 077; printf '%s\n' "$ACCESS" > "$RUNNER_TEMP/bank/kubeconfig")
      # The diff fails if the committed overlays are outdated, because the rollout would then wait for a sync that never happens.
      - run: |
          if git diff --quiet HEAD^ HEAD -- bank rendered; then echo "no changes to the deployment"; exit; fi
          quorate render -f bank/bank.yaml -o "$RUNNER_TEMP/bank/rendered"
          git diff --no-index --stat rendered "$RUNNER_TEMP/bank/rendered"
          mapfile -t allow < <(git grep -h . HEAD -- bank/allow-removal | sed -n "s/^$(git rev-parse HEAD:bank/bank.yaml) /--allow-removal=/p")
          if [ -e bank/allow-removal ] && [ ${#allow[@]} = 0 ]; then echo "bank/allow-removal is outdated: delete or renew it"; exit 1; fi
          quorate plan -f bank/bank.yaml --kubeconfig "$RUNNER_TEMP/bank/kubeconfig" --assume-sync "${allow[@]}"

  apply:
    if: github.event_name == 'push'
    runs-on: [self-hosted, databases]
    environment: bank
    timeout-minutes: 7200 # by default, GitHub cancels a job after six hours
    concurrency: {group: bank} # a merge does not cancel a running rollout, and only the newest pending one starts
    steps:
      # The controller syncs the newest commit, which may be newer than the one that triggered this job.
      - uses: actions/checkout@v4
        with: {persist-credentials: false, ref: main}
      - env: {ACCESS: "${{ secrets.APPLY_KUBECONFIG }}"}
        run: |
          rm -rf "$RUNNER_TEMP/bank"
          mkdir -m 700 "$RUNNER_TEMP/bank"
          (umask 077; printf '%s\n' "$ACCESS" > "$RUNNER_TEMP/bank/kubeconfig")
      # With exec, quorate receives the signal when the job is cancelled, and can clean up.
      - run: |
          out=$RUNNER_TEMP/bank
          mapfile -t allow < <(git grep -h . HEAD -- bank/allow-removal | sed -n "s/^$(git rev-parse HEAD:bank/bank.yaml) /--allow-removal=/p")
          exec quorate apply -f bank/bank.yaml --kubeconfig "$out/kubeconfig" --wait-for-sync --auto-approve --report "$out/run.html" "${allow[@]}"
      - if: always()
        uses: actions/upload-artifact@v4
        with: {name: run, path: "${{ runner.temp }}/bank/run.html", overwrite: true}
