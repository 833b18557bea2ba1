# Members join by themselves, are drained and stopped before their removal, and keep their name when their volume is replaced.
apiVersion: quorate.dev/v1alpha1
kind: Profile
name: stop-first
model: quorum-group
members:
  startupState: true
  list: {argv: [db, members], format: json, member: id, address: name, addressValue: "{pod}.{cluster}.{generation}"}
  drain:
    move: {argv: [db, drain, "{memberName}"]}
    remaining: {argv: [db, shards, "{target}"], value: '(\d+) shards'}
    cancel: {argv: [db, undrain, "{target}"]}
  postRemove: {argv: [db, remove, "{target}"]}
  replace: keepMember
hooks:
  healthCheck:
    tables: [{name: health, runOn: everyReplica, http: {port: 8080, path: /health}}]
  leadershipTransfer:
    query: {argv: [db, role], format: keyValue, isLeader: {role: leader}}
    transfer: {argv: [db, step-down]}
