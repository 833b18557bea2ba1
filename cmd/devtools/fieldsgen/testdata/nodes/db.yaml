apiVersion: v1
kind: Service
metadata: {name: peers}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: db}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bank}
spec:
  serviceName: peers
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: db}}
  volumeClaimTemplates:
    - {metadata: {name: data}, spec: {resources: {requests: {storage: 10Gi}}}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
        - name: db
          image: db
          command: [/cockroach/cockroach, start, --insecure, --advertise-addr=$(QUORATE_HOST), --join=$(QUORATE_JOIN),
            --locality=$(QUORATE_LOCALITY)]
