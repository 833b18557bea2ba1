#!/usr/bin/env bash
# Installs PostgreSQL in real containers across three regions, and kills the primary's region while a client in another region commits
# through the endpoint. At the end, it prints the longest gap between commits and the acknowledged commits that were lost.
#
#   demo.sh up     run the demo and leave the sandbox running
#   demo.sh down   stop the sandbox and delete its files
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
bin=${BIN:-$root/bin}
work=$bin/demo-postgres
name=(--name demo-postgres)
export PATH=$bin:$PATH

remove() {
  sandbox down "${name[@]}" 2> /dev/null
  rm -rf "$work"
}
[[ ${1:-up} == up ]] || { remove; exit; }
trap 'kill $(jobs -p) 2> /dev/null || true' EXIT

say() { printf '\n── %s\n' "$*"; }
run() { printf '\n$ %s\n' "$*"; "$@"; }
until_true() { # description command…
  local deadline=$((SECONDS + 240))
  echo "waiting until $1"
  until "${@:2}" > /dev/null 2>&1; do
    ((SECONDS < deadline)) || { echo "timed out after 240s" >&2; return 1; }
    sleep 1
  done
}
acknowledged() { grep -c '"endpoint"' client.jsonl; }
has_committed() { (($(acknowledged) >= $1)); }
await_commits() { until_true "100 more commits are acknowledged" has_committed $(($(acknowledged || true) + 100)); }

say "Build quorate, the container runtime and images with PostgreSQL, Patroni and HAProxy (several minutes the first time)"
# Each build leaves CPUs idle while it downloads and links. The sandbox goes first, because the others share its packages.
{ "$root/.ci/postgres-image" && "$root/.ci/debian-image" proxy; } > /dev/null &
make --no-print-directory -s -C "$root" build-sandbox
make --no-print-directory -s -C "$root" build-quorate &
sandbox build --containers --light
wait $!
image=$("$root/.ci/postgres-image")
proxy=$("$root/.ci/debian-image" proxy)

say "Start three local Kubernetes clusters, and load the images"
remove
run sandbox up "${name[@]}" --runtime containers --light --cluster eu1=eu-central --cluster us1=us-east --cluster ap1=ap-south
run sandbox load-image "${name[@]}" quorate.test/quorate:demo "$bin/quorate"
run sandbox load-image "${name[@]}" --rootfs "$image" quorate.test/postgres-patroni:17 /bin/bash
run sandbox load-image "${name[@]}" --rootfs "$proxy" quorate.test/haproxy:3.2 /bin/bash

mkdir -p "$work"
cd "$work"
cp "$here/topology.yaml" .
KUBECONFIG=$(sandbox kubeconfig "${name[@]}")
export KUBECONFIG XDG_STATE_HOME=$work/state
if ! sandbox status "${name[@]}" --output json | grep -q '"198.18.8.0/21"'; then
  echo "another sandbox with real containers is using the IP ranges in topology.yaml; remove it first: sandbox down --name NAME" >&2
  exit 1
fi

say "Install PostgreSQL with its primary in eu-central, and create a user"
run quorate apply --auto-approve
run quorate sql --execute 'create role app login in role certificate_users; create table commits (n bigint); grant all on commits to app'
run quorate certs client app

say "Start a client in us-east. It connects to the Service shop-public, whose proxies find the primary"
cluster_dns=198.18.2.10
sandbox witness mark client.jsonl "steady state"
sandbox run "${name[@]}" --at us1-n0 -- sh "$here/client.sh" "$image" "$work" \
  "postgresql://shop-public.shop.svc/postgres?target_session_attrs=read-write&sslmode=verify-full&connect_timeout=5" $cluster_dns &
client=$!
await_commits

say "Kill the primary's region"
sandbox witness mark client.jsonl "region killed"
run sandbox stop "${name[@]}" eu1
await_commits

say "Start the region again. Its replica rejoins as a standby"
sandbox witness mark client.jsonl "region returns"
run sandbox start "${name[@]}" eu1
until_true "the database is healthy" quorate status --check
run quorate status

say "Read every acknowledged commit back"
kill "$client"
wait "$client"
run sandbox witness judge client.jsonl

printf '\nThe sandbox is still running. To try commands such as `quorate sql`:\n\n  cd %s\n  export KUBECONFIG=%s PATH=%s:$PATH\n' \
  "$work" "$KUBECONFIG" "$bin"
printf '\nTo stop it: make demo-postgres-down\n'
