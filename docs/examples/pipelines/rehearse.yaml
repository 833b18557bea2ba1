# .github/workflows/rehearse.yaml: simulates the loss of each region, zone and replica every Monday. Requires no cluster access.
name: rehearse
on:
  schedule: [{cron: "0 6 * * 1"}]
permissions: {contents: read}

jobs:
  losses:
    runs-on: [self-hosted, databases]
    steps:
      - uses: actions/checkout@v4
      - run: quorate rehearse -f bank/bank.yaml --from bank/bank.yaml --every-loss
