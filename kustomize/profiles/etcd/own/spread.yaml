{{.Header}}
#
# What a member of cluster {{.Cluster}} needs beside your own manifests, to have others in other
# regions. Every flag of etcd has a variable, and it exits if both are set.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{scalar .Set}}
spec:
  template:
    spec:
      containers:
        - name: {{scalar .Container}}
          env:
            - name: QUORATE_POD
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: ETCD_NAME
              value: {{scalar (print "$(QUORATE_POD)." .Cluster)}}
            - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
              value: {{scalar (print .Scheme "://$(QUORATE_POD)." .ClusterDomain ":" .Ports.peer)}}
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: {{scalar (print .Scheme "://$(QUORATE_POD)." .ClusterDomain ":" .Ports.client)}}
            - name: ETCD_LISTEN_PEER_URLS
              value: {{scalar (print .Scheme "://" .Anywhere ":" .Ports.peer)}}
            - name: ETCD_LISTEN_CLIENT_URLS
              value: {{scalar (print .Scheme "://" .Anywhere ":" .Ports.client)}}
            # Whether a member without data joins, or ends with an error; one with data reads neither.
            - name: ETCD_INITIAL_CLUSTER
              valueFrom:
                configMapKeyRef:
                  name: {{scalar .MemberList}}
                  key: list
            - name: ETCD_INITIAL_CLUSTER_STATE
              valueFrom:
                configMapKeyRef:
                  name: {{scalar .MemberList}}
                  key: state
