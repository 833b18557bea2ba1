#!/bin/bash
# Starts ZooKeeper, unless the volume is empty and quorate has not admitted this replica.
set -euo pipefail

# ZooKeeper rewrites its configuration after every membership change, so both files are on the volume.
config=/data/conf/zoo.cfg
initial_members=/data/conf/zoo.cfg.dynamic
self="server.$QUORATE_REPLICA_ID=$QUORATE_HOST"

refuse() {
  echo "$1. To add this replica with a new volume, run: quorate replace $QUORATE_CLUSTER/$QUORATE_POD" >&2
  exit 1
}
has_data() { compgen -G '/data/db/version-2/snapshot.*' >/dev/null; }
is_voter() { [ -f "$members" ] && grep -qF "$self:2888:3888:participant" "$members"; }
other_members() { tr , '\n' <<<"$QUORATE_MEMBERS" | sed "/^server\.$QUORATE_REPLICA_ID=/d"; }

# A server that starts while a member's name does not resolve can miss the first election, and keep looking for the leader.
# Opening a UDP socket resolves the name, and sends nothing.
wait_for_names() {
  for host in $(sed -E 's/^[^=]*=([^:]*).*/\1/' "$1"); do
    until (: >"/dev/udp/$host/3888") 2>/dev/null || [ "$SECONDS" -ge 120 ]; do
      echo "Waiting for $host to resolve"
      sleep 2
    done
  done
}

mkdir -p /data/conf /data/db
members=
if [ -f "$config" ]; then members=$(sed -n 's/^dynamicConfigFile=//p' "$config"); fi

if has_data && is_voter; then
  echo "Starting with the member list in $members"
elif [ "${QUORATE_JOINER:-}" = "$QUORATE_HOST" ]; then
  # An observer cannot form a quorum. Once connected, the joiner stores the leader's member list, which lacks it until `reconfig -add`.
  # It therefore needs this list again if it restarts.
  members=$initial_members
  { other_members; echo "$self:2888:3888:observer;2181"; } >"$members"
elif has_data; then
  refuse "The member list on this volume does not contain $self"
elif [ "$QUORATE_MEMBER_STATE" = bootstrapping ]; then
  members=$initial_members
  tr , '\n' <<<"$QUORATE_MEMBERS" >"$members"
  wait_for_names "$members"
  # With db.autocreate=false, an empty server votes only if this file exists. ZooKeeper deletes it.
  touch /data/db/initialize
else
  refuse "The volume is empty, and quorate has not admitted this replica"
fi

# The digest is the base64 encoding of the SHA-1 hash of USER:PASSWORD.
hash=$(printf 'super:%s' "${SUPER_PASSWORD:?}" | sha1sum | cut -c1-40 | sed 's/../\\x&/g')
{
  cat /etc/zookeeper/config/zoo.cfg
  echo "DigestAuthenticationProvider.superDigest=super:$(printf '%b' "$hash" | base64)"
  echo "dynamicConfigFile=$members"
} >"$config.new"
echo "$QUORATE_REPLICA_ID" >/data/db/myid
sync "$config.new" "$members"
mv "$config.new" "$config"

# Peers get new IP addresses when they restart, and the JVM would cache the previous ones for 30 seconds.
export SERVER_JVMFLAGS="${SERVER_JVMFLAGS:-} -Dzookeeper.db.autocreate=false -Dsun.net.inetaddr.ttl=2 -Dsun.net.inetaddr.negative.ttl=2"
exec zkServer.sh start-foreground "$config"
