# It is not a sidecar, because a failing sidecar would make its replica unready.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: bank-exporter
  labels: &labels
    app.kubernetes.io/name: postgres-exporter
    app.kubernetes.io/instance: bank
spec:
  replicas: 1
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534 # remove this on OpenShift
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: exporter
          image: registry.example.com/postgres-exporter:v0.17.1
          env:
            # The headless Service resolves to this cluster's replica, whatever its role.
            - name: DATA_SOURCE_URI
              value: bank:5432/postgres?sslmode=verify-full&sslrootcert=/etc/trusted/ca.crt&connect_timeout=5
            - {name: DATA_SOURCE_USER, value: exporter}
            - {name: DATA_SOURCE_PASS_FILE, value: /etc/exporter/password}
          ports:
            - {name: metrics, containerPort: 9187, protocol: TCP}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: trusted, mountPath: /etc/trusted, readOnly: true}
            - {name: password, mountPath: /etc/exporter, readOnly: true}
      volumes:
        - name: trusted
          secret:
            secretName: quorate-bank-certificates
            items: [{key: ca.crt, path: ca.crt}]
        - name: password
          secret: {secretName: bank-exporter}
