#!/usr/bin/env bash
# Demonstrates quorate on a local sandbox with three real Kubernetes control planes. The script validates the
# topology and simulates the rollout while Kubernetes is built in the background (first run only). It then
# installs a simulated CockroachDB and upgrades it.
#
#   demo.sh up     run the demo and leave the sandbox running
#   demo.sh down   stop the sandbox and delete its files
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
bin=${BIN:-$root/bin}
work=$bin/demo
sandbox=$bin/sandbox
log=$bin/demo-build.log
export PATH=$bin:$PATH

if [[ ${1:-up} == down ]]; then
  "$sandbox" down --name demo
  rm -rf "$work" "$log"
  exit
fi

# say prints a heading. run prints a command, then runs it. told is like run, but when stderr is not a terminal
# it omits the progress lines of steps that are starting or waiting.
say() { printf '\n── %s\n' "$*"; }
run() { printf '\n$ %s\n' "$*"; "$@"; }
told() {
  if [[ -t 2 ]]; then run "$@"; return; fi
  run "$@" 2>&1 | awk '!/^ *[0-9:]+ +[0-9]+\/[0-9]+ / || /✓/ { print; fflush() }'
}

# The build runs in its own process group, so that an interrupt also reaches the compilers, which then
# remove their temporary files.
builder=
end_builder() {
  if [[ -n $builder ]] && kill -INT -- "-$builder" 2>/dev/null; then wait "$builder" || true; fi
}
trap end_builder EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

build() {
  echo 'sandbox: building bin/sandbox (one or two minutes the first time)'
  nice make --no-print-directory -s -C "$root" build-sandbox
  nice "$sandbox" build --light
}
set -m
build >"$log" 2>&1 </dev/null &
builder=$!
set +m

# built waits for the background build and prints its latest log line once a second, if it has changed.
built() {
  local line shown=
  while kill -0 "$builder" 2>/dev/null; do
    line=$(grep -v '^go: downloading' "$log" | tail -n 1 || true)
    if [[ $line != "$shown" ]]; then printf '%s\n' "$line"; shown=$line; fi
    sleep 1
  done
  if ! wait "$builder"; then
    builder=
    printf '\nFailed to build the sandbox:\n\n'; tail -n 30 "$log"
    exit 1
  fi
  builder=
}

rm -rf "$work"
mkdir -p "$work"
cp "$here/topology.yaml" "$work/topology.yaml"
cd "$work"

say "Validate the topology: nine replicas in three regions, which must tolerate the loss of one region"
run quorate validate

say "Simulate the rollout (no cluster required)"
run quorate rehearse

say "Start three local Kubernetes clusters, one for each region"
built
"$sandbox" down --name demo 2>/dev/null # remove the sandbox of a previous demo
run sandbox up --name demo --light --network-policies \
  --cluster usw1=us-west1 \
  --cluster use1=us-east1:us-east1-b,us-east1-c,us-east1-d \
  --cluster euw1=europe-west1:europe-west1-b,europe-west1-c,europe-west1-d
"$sandbox" db set --name demo --under-replicated-for 200ms >/dev/null # re-replicate faster than a real database
KUBECONFIG=$("$sandbox" kubeconfig --name demo)
export KUBECONFIG XDG_STATE_HOME=$work/state

say "Install: apply prints the plan, deploys each region, then initialises the database once"
told quorate apply --auto-approve

say "List the DNS records of one region: each replica has a stable name that resolves to its current pod IP"
printf '\n$ quorate dns records | grep "usw1.*IN  A"\n'
quorate dns records 2>/dev/null | grep 'usw1.*IN  A'

say "Upgrade: one replica at a time across all clusters, starting with the canary"
run sed -i.before 's/v25.4.0/v25.4.1/' topology.yaml
told quorate apply --auto-approve

say "Check health and fault tolerance"
run quorate status

cat <<TXT

── Next steps
The clusters are still running. In another shell:

  cd $work
  export KUBECONFIG=$KUBECONFIG XDG_STATE_HOME=$work/state PATH=$bin:\$PATH

Inject a region failure and measure the downtime:
  quorate drill run region-loss --lose europe-west1 --duration 20s --observe 5s --write

Stop and restart a control plane. To watch, repeat the cd and export in a third shell and run quorate status --watch:
  sandbox stop euw1 --name demo
  sandbox start euw1 --name demo

Make a change. quorate shows the fault tolerance during each step and prompts for confirmation:
  quorate scale us-east1=4                         scale up by one replica
  sed -i.good s/v25.4.1/broken/ topology.yaml      set an image tag that does not exist
  quorate apply                                    the rollout stops after the canary fails
  quorate rollback                                 roll the canary back to the previous image
  mv topology.yaml.good topology.yaml

Explore the clusters. The API servers are real, so kubectl works too:
  quorate preflight --probe-image quorate:demo     check pod connectivity between clusters

Create your own deployment (see $root/docs/guides/first-deployment.md):
  mkdir ~/shop && cd ~/shop
  quorate init --name shop --dns-zone shop.db.internal --image cockroachdb/cockroach:v25.4.1 --registry registry.example.com

Stop the sandbox and delete its files:
  make -C $root demo-down
TXT
