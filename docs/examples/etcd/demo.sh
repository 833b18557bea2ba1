#!/usr/bin/env bash
# Demonstrates quorate with a real etcd in real containers across three regions. A client outside the clusters
# writes and reads continuously during an upgrade, a killed pod and a network partition. At the end, the script
# reports the errors and lost writes that the client observed.
#
#   demo.sh up     run the demo and leave the sandbox running
#   demo.sh down   stop the sandbox and delete its files
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
bin=${BIN:-$root/bin}
work=$bin/demo-real
sandbox=$bin/sandbox
export PATH=$bin:$PATH

if [[ ${1:-up} == down ]]; then
  "$sandbox" down --name demo-real
  rm -rf "$work"
  exit
fi

# say prints a heading. run prints a command, then runs it.
say() { printf '\n── %s\n' "$*"; }
run() { printf '\n$ %s\n' "$*"; "$@"; }
# phase marks the start of a phase in the client's log.
phase() { "$sandbox" witness mark "$work/client.jsonl" "$1"; }
# until_true prints a condition and polls a command until it succeeds.
until_true() {
  local what=$1 deadline=$((SECONDS + 90))
  shift
  printf 'waiting until %s\n' "$what"
  until "$@" > /dev/null 2>&1; do
    if ((SECONDS > deadline)); then echo "timed out after 90s" >&2; return 1; fi
    sleep 0.5
  done
}

# Remove the sandbox of a previous demo.
"$sandbox" down --name demo-real 2>/dev/null
rm -rf "$work"

say "Start three local Kubernetes clusters, one for each region, with real kubelets, containers and networking"
run sandbox up --name demo-real --runtime containers \
  --cluster eu1=eu-central --cluster us1=us-east --cluster ap1=ap-south
run sandbox load-image --name demo-real quorate.test/quorate:demo "$bin/quorate"

mkdir -p "$work"
cp "$here/topology.yaml" "$work/topology.yaml"
cd "$work"
KUBECONFIG=$("$sandbox" kubeconfig --name demo-real)
tools=$("$sandbox" build --containers --print-path 2> /dev/null)
export KUBECONFIG XDG_STATE_HOME=$work/state PATH=$PATH:$tools
# topology.yaml hard-codes the Service and pod addresses that the first sandbox on a machine is assigned.
if [[ $(kubectl --context eu1 get service kubernetes -o jsonpath='{.spec.clusterIP}') != 198.18.1.1 ]]; then
  echo "another sandbox with real containers is using the IP ranges in topology.yaml; remove that sandbox first: sandbox down --name NAME" >&2
  exit 1
fi
zone=ledger.db.example.com
members=https://ledger-0.eu1.$zone:2379,https://ledger-0.us1.$zone:2379,https://ledger-0.ap1.$zone:2379
# ask runs etcdctl in a cluster's etcd pod, with the certificates mounted in that pod.
ask() {
  local cluster=$1 files=/etc/etcd/certificates
  shift
  kubectl --context "$cluster" -n ledger exec ledger-0 -- /usr/local/bin/etcdctl --endpoints https://127.0.0.1:2379 \
    --cacert $files/ca.crt --cert $files/client.root.crt --key $files/client.root.key "$@"
}
# health checks the health of all members from one cluster's pod.
health() { ask "$1" endpoint health --cluster; }

say "Plan: list every step and the fault tolerance while it runs"
run quorate plan

say "Install: deploy the DNS servers, then etcd in each region"
run quorate apply --auto-approve

say "Issue a client certificate and start a client outside the clusters that connects by DNS name"
run quorate certs client witness
"$sandbox" run --name demo-real --at client -- quorate dns serve --listen 127.0.0.1:53 2> dns.log &
names=$!
until_true "the client can resolve names" grep -q '^serving' dns.log
"$sandbox" run --name demo-real --at client -- \
  "$sandbox" witness write --dns 127.0.0.1:53 --endpoints "$members" --certificates . --log client.jsonl &
client=$!
trap 'kill $client $names 2> /dev/null || true' EXIT
phase "steady state"
until_true "the client has sent 200 writes" grep -q '"n":200,' client.jsonl

say "Upgrade from v3.6 to v3.7: one member at a time, transferring leadership before the leader restarts"
phase "upgrade v3.6 to v3.7"
run sed -i.before 's/etcd:v3.6.16/etcd:v3.7.3/' topology.yaml
run quorate apply --auto-approve

say "Force-delete a pod"
phase "pod killed"
run kubectl --context us1 -n ledger delete pod ledger-0 --grace-period=0 --force
until_true "the replacement pod is healthy" health us1

say "Partition one region from the other regions and the client"
phase "region partitioned"
for other in eu1 us1 client; do run sandbox partition ap1 "$other" --name demo-real; done
sleep 5
printf '\n$ etcdctl put    # in the partitioned region; expected to fail\n'
if answer=$(ask ap1 --command-timeout 3s put anything at-all 2>&1); then
  echo "error: the partitioned member accepted a write without quorum: $answer" >&2
  exit 1
fi
grep '^Error' <<< "$answer"
say "Recreate the partitioned pod so that its IP changes, then heal the partition"
run kubectl --context ap1 -n ledger delete pod ledger-0
phase "partition healed"
run sandbox heal --name demo-real
until_true "every member is healthy" health ap1
run kubectl --context ap1 -n ledger wait pod/ledger-0 --for condition=Ready --timeout 60s

say "Summarise the client's errors and lost writes"
kill -TERM "$client"
wait "$client" || true
kill "$names"
trap - EXIT
run sandbox witness judge client.jsonl

say "Check health and fault tolerance"
run quorate status

cat <<TXT

── Next steps
The sandbox is still running. In another shell:

  cd $work
  export KUBECONFIG=$KUBECONFIG XDG_STATE_HOME=$work/state PATH=$bin:\$PATH:$tools
  quorate client -- put greeting hello                  write a key with etcdctl
  quorate client -- get greeting                        read the key
  quorate status                                        show health and fault tolerance
  sandbox stop ap1 --name demo-real                     stop a region, then run quorate status
  sandbox start ap1 --name demo-real                    start the region again
  kubectl --context eu1 -n ledger get pods -o wide      list the pods

Stop the sandbox and delete its files:
  make -C $root demo-real-down
TXT
