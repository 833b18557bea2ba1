# A member is registered as a learner and promoted later. It is stopped before its removal, also when it is replaced.
apiVersion: quorate.dev/v1alpha1
kind: Profile
name: register-first
model: quorum-group
members:
  startupState: true
  list: {argv: [db, members], format: json, member: id, address: host, learner: learner, started: started}
  preAdd: {argv: [db, add, "{host}"]}
  postAdd: {argv: [db, promote, "{target}"]}
  postRemove: {argv: [db, remove, "{target}"]}
hooks:
  clusterID: {argv: [db, id], value: '(\S+)'}
  healthCheck:
    tables: [{name: health, runOn: everyReplica, argv: [db, health]}]
  leadershipTransfer:
    query: {argv: [db, status], member: id, leader: leader}
    transfer: {argv: [db, transfer, "{target}"]}
