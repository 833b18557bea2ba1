#!/usr/bin/env bash
# Demonstrates quorate on a local sandbox with three real Kubernetes control planes. The script builds quorate,
# validates the topology and simulates the rollout. It then installs a simulated CockroachDB and upgrades it.
# Kubernetes comes from $CONTROL_PLANE_DIR, the cache or conda-forge, and is compiled only as a last resort.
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
selection=$bin/demo-binaries
export PATH=$bin:$PATH

if [[ ${1:-up} == down ]]; then
  "$sandbox" down --name demo
  rm -rf "$work" "$log" "$selection"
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

# Each background job has its own process group, so that an interrupt also reaches the compilers and the
# download, which then remove their temporary files.
background() {
  set -m
  "$@" >>"$log" 2>&1 </dev/null &
  set +m
}
stop_jobs() {
  local job
  for job in $(jobs -p); do kill -INT -- "-$job" 2>/dev/null || true; done
  wait
}
trap stop_jobs EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# follow prints the new lines of the log until a background job exits, and returns the job's exit code.
shown=0
follow() {
  local running=true lines
  while $running; do
    if kill -0 "$1" 2>/dev/null; then sleep 0.5; else running=false; fi
    lines=$(($(wc -l <"$log")))
    awk -v from="$shown" -v to="$lines" 'NR > from && NR <= to && !/^go: downloading/' "$log"
    shown=$lines
  done
  wait "$1"
}

# select_binaries writes "VERSION DIRECTORY" to $selection, or nothing to select the source build.
selector=("$bin/prebuilt" -sources "$root/cmd/sandbox" -dir "${CONTROL_PLANE_DIR:-}")
caller=$PWD
select_binaries() { (cd "$caller" && exec "${selector[@]}" >"$selection"); }
download_modules() { go -C "$root/cmd/sandbox" list -deps . >/dev/null; }
build() { make --no-print-directory -s -C "$root" "$1"; }

start_clusters() {
  "$sandbox" down --name demo 2>/dev/null # remove the sandbox of a previous demo or attempt
  run sandbox up --name demo "$@" --network-policies \
    --cluster usw1=us-west1 \
    --cluster use1=us-east1:us-east1-b,us-east1-c,us-east1-d \
    --cluster euw1=europe-west1:europe-west1-b,europe-west1-c,europe-west1-d
}

mkdir -p "$bin"
: >"$log"

# Downloads run while quorate compiles. The builds run in sequence, because they share most of their packages.
say "Build quorate (a few minutes the first time)"
go -C "$root/cmd/sandbox" build -o "$bin/prebuilt" ./prebuilt
background select_binaries
selecting=$!
background download_modules
build build-quorate
echo 'sandbox: building bin/sandbox (about a minute the first time)' >>"$log"
background build build-sandbox
building=$!

rm -rf "$work"
mkdir -p "$work"
cp "$here/demo.yaml" "$work/topology.yaml"
cd "$work"

say "Validate the topology: nine replicas in three regions, which must tolerate the loss of one region"
run quorate validate

say "Render a kustomize overlay for each cluster. This one sets the replicas' DNS names and their locality"
run quorate render -o rendered
run sed -n '/^apiVersion/,/--locality/p' rendered/overlays/use1/statefulset.yaml

say "Simulate the rollout (no cluster required)"
run quorate rehearse

say "Start three local Kubernetes clusters, one for each region"
follow "$building"
follow "$selecting" || : >"$selection"
while read -r version binaries <"$selection" && ! start_clusters --binaries "$binaries" --timeout 2m; do
  echo "sandbox: the control plane in $binaries did not start; trying the next source"
  if kubeconfig=$("$sandbox" kubeconfig --name demo) && cp -R "${kubeconfig%/*}/places/usw1/logs" "$work/"; then
    echo "sandbox: the logs of usw1 were copied to $work/logs"
  fi 2>/dev/null
  "$sandbox" down --name demo
  selector+=(-failed "$binaries")
  select_binaries || : >"$selection"
done
case $version in
  '') start_clusters --kubernetes newest ;;
  v1.29.* | v1.3[0-4].*)
    echo 'Before Kubernetes 1.35, quorate needs one StatefulSet per availability zone. Adding to topology.yaml:'
    echo '  locality: {zone: statefulSetPerZone}' | tee -a topology.yaml
    ;;
esac
"$sandbox" db set --name demo --under-replicated-for 200ms >/dev/null # re-replicate faster than a real database
KUBECONFIG=$("$sandbox" kubeconfig --name demo)
export KUBECONFIG XDG_STATE_HOME=$work/state

say "Install: apply prints the plan, deploys each region, then initialises the database once"
told quorate apply --auto-approve

say "List the DNS records of one region: each replica has a stable name that resolves to its current pod IP"
printf '\n$ quorate dns records | grep "usw1.*IN  A"\n'
quorate dns records 2>/dev/null | grep 'usw1.*IN  A'

say "Upgrade: one replica at a time across all clusters, starting with the canary"
run sed -i.before 's/v25.4.17/v25.4.18/' topology.yaml
told quorate apply --auto-approve

say "Check health and fault tolerance"
run quorate status

cat <<TXT

── Next steps
The clusters are still running. In another shell:

  cd $work
  export KUBECONFIG=$KUBECONFIG XDG_STATE_HOME=$work/state PATH=$bin:\$PATH

Inject a region failure and measure the downtime:
  quorate drill run region-loss --lose europe-west1 --duration 20s --observe 5s

Stop and restart a control plane. To watch, repeat the cd and export in a third shell and run quorate status --watch:
  sandbox stop euw1 --name demo
  sandbox start euw1 --name demo

Make a change. quorate shows the fault tolerance during each step and prompts for confirmation:
  quorate scale us-east1=4                         scale up by one replica
  sed -i.good s/v25.4.18/broken/ topology.yaml     set an image tag that does not exist
  quorate apply                                    the rollout stops after the canary fails
  quorate rollback                                 roll the canary back to the previous image
  mv topology.yaml.good topology.yaml

Explore the clusters. The API servers are real, so kubectl works too:
  quorate preflight --probe-image quorate:demo     check pod connectivity between clusters

Create your own deployment (see $root/docs/guides/first-deployment.md):
  mkdir ~/shop && cd ~/shop
  quorate init --profile cockroachdb --name shop --dns-zone shop.db.internal --registry registry.example.com \\
    --image cockroachdb/cockroach:v25.4.18

Stop the sandbox and delete its files:
  make -C $root demo-down
TXT
