# .github/workflows/bank.yaml: posts a rehearsal and the plan on a pull request, and applies that plan on merge. The directory `bank` contains
# bank.yaml and every file it references. Runners need git, gh, quorate and network access to the clusters. Restrict the environment `bank` to the main branch,
# and store the secret APPLY_KUBECONFIG in it. For the file bank/allow-removal, see "Approve a scale-down" in docs/guides/pipelines.md.
name: bank
on:
  pull_request: {branches: [main]} # no path filter: a required check that never starts blocks the pull request
  push: {branches: [main], paths: ["bank/**"]}
permissions: {}

jobs:
  plan:
    if: github.event_name == 'pull_request'
    runs-on: [self-hosted, plans]
    permissions: {contents: read, pull-requests: write}
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false, fetch-depth: 2}
      # Write to a fresh directory, never to the checkout: a pull request can contain symlinks to arbitrary files.
      - env: {ACCESS: "${{ secrets.PLAN_KUBECONFIG }}"}
        run: |
          rm -rf "$RUNNER_TEMP/bank"
          mkdir -m 700 "$RUNNER_TEMP/bank"
          (umask 077; printf '%s\n' "$ACCESS" > "$RUNNER_TEMP/bank/kubeconfig")
      # Indent the plan so that it is not rendered as Markdown. GitHub limits comments to 65,536 characters.
      - id: plan
        run: |
          if git diff --quiet HEAD^ HEAD -- bank; then echo "no changes in the bank directory"; exit; fi
          out=$RUNNER_TEMP/bank code=0
          mapfile -t allow < <(git grep -h . HEAD -- bank/allow-removal | sed -n "s/^$(git rev-parse HEAD:bank/bank.yaml) /--allow-removal=/p")
          if [ -e bank/allow-removal ] && [ ${#allow[@]} = 0 ]; then echo "bank/allow-removal is outdated: delete or renew it"; exit 1; fi
          git worktree add --quiet --force --detach "$out/before" HEAD^ # the previous topology, with its own patches
          from=() && [ ! -e "$out/before/bank/bank.yaml" ] || from=(--from "$out/before/bank/bank.yaml")
          quorate rehearse -f bank/bank.yaml "${from[@]}" --no-color "${allow[@]}" > "$out/rehearsal.txt" 2>&1 || true # the plan decides
          quorate plan -f bank/bank.yaml --kubeconfig "$out/kubeconfig" -o "$out/bank.plan" --no-color "${allow[@]}" \
            > "$out/plan.txt" 2> "$out/said.txt" || code=$?
          [ -s "$out/plan.txt" ] || mv "$out/said.txt" "$out/plan.txt" # if there is no plan, post the error
          printf '`quorate plan -f bank/bank.yaml` after its rehearsal, exit code %s:\n\n' "$code" > "$out/whole.md"
          echo | cat "$out/rehearsal.txt" - "$out/plan.txt" | tr '\r' ' ' | sed 's/^/    /' >> "$out/whole.md"
          cat "$out/whole.md" >> "$GITHUB_STEP_SUMMARY"
          head -c 60000 "$out/whole.md" > "$out/comment.md"
          cmp -s "$out/whole.md" "$out/comment.md" || printf '\n\n**Plan truncated:** see the job summary for the full plan.\n' >> "$out/comment.md"
          echo "comment=$out/comment.md" >> "$GITHUB_OUTPUT"
          exit "$code"
      # Update the previous plan comment, if any. Other workflows post as the same user, so match the comment by its prefix.
      - if: "!cancelled() && steps.plan.outputs.comment"
        env: {GH_TOKEN: "${{ github.token }}", NUMBER: "${{ github.event.number }}", COMMENT: "${{ steps.plan.outputs.comment }}"}
        run: |
          own='.[] | select(.user.login == "github-actions[bot]" and (.body | startswith("`quorate plan -f bank/bank.yaml`"))) | .id'
          issues=repos/$GITHUB_REPOSITORY/issues
          former=$(gh api --paginate "$issues/$NUMBER/comments" --jq "$own" | tail -n 1)
          if [ -n "$former" ]; then gh api --silent --method PATCH "$issues/comments/$former" --field "body=@$COMMENT"
          else gh api --silent --method POST "$issues/$NUMBER/comments" --field "body=@$COMMENT"; fi
      - if: steps.plan.outputs.comment
        uses: actions/upload-artifact@v4
        with: {name: plan, path: "${{ runner.temp }}/bank/bank.plan", if-no-files-found: error, overwrite: true}

  apply:
    if: github.event_name == 'push'
    runs-on: [self-hosted, databases]
    environment: bank
    timeout-minutes: 7200 # by default, GitHub cancels a job after six hours
    concurrency: {group: bank, queue: max} # without `queue`, a third merge would cancel the pending second run
    permissions: {actions: read, contents: read, pull-requests: read}
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - env: {ACCESS: "${{ secrets.APPLY_KUBECONFIG }}"}
        run: |
          rm -rf "$RUNNER_TEMP/bank"
          mkdir -m 700 "$RUNNER_TEMP/bank"
          (umask 077; printf '%s\n' "$ACCESS" > "$RUNNER_TEMP/bank/kubeconfig")
      # Any workflow can upload an artifact named plan. Use only the one that this workflow created for the pull request's last commit.
      - env: {GH_TOKEN: "${{ github.token }}"}
        run: |
          commit=$(gh api "repos/$GITHUB_REPOSITORY/commits/$GITHUB_SHA/pulls" --jq '.[] | select(.merge_commit_sha == env.GITHUB_SHA) | .head.sha')
          : "${commit:?commit $GITHUB_SHA is not the merge commit of a pull request}"
          run=$(gh run list --workflow bank.yaml --event pull_request --commit "$commit" --status success --json databaseId --jq '.[0].databaseId // empty')
          : "${run:?no successful plan found for commit $commit: the plan job did not run, or the plan was refused}"
          gh run download "$run" --name plan --dir "$RUNNER_TEMP/bank"
      # With exec, quorate receives the signal when the job is cancelled, and can clean up.
      - run: |
          out=$RUNNER_TEMP/bank
          mapfile -t allow < <(git grep -h . HEAD -- bank/allow-removal | sed -n "s/^$(git rev-parse HEAD:bank/bank.yaml) /--allow-removal=/p")
          exec quorate apply "$out/bank.plan" -f bank/bank.yaml --kubeconfig "$out/kubeconfig" --report "$out/run.html" "${allow[@]}"
      - if: always()
        uses: actions/upload-artifact@v4
        with: {name: run, path: "${{ runner.temp }}/bank/run.html", overwrite: true}
