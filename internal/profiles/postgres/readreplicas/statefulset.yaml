{{.Header}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{scalar .Readers.Name}}
  labels:
    app.kubernetes.io/name: postgres
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: read-replica
    app.kubernetes.io/managed-by: quorate
spec:
  replicas: {{.Readers.Replicas}}
  serviceName: {{scalar .Readers.Name}}
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: postgres
      app.kubernetes.io/instance: {{scalar .Name}}
      app.kubernetes.io/component: read-replica
  template:
    metadata:
      labels:
        app.kubernetes.io/name: postgres
        app.kubernetes.io/instance: {{scalar .Name}}
        app.kubernetes.io/component: read-replica
        app.kubernetes.io/managed-by: quorate
    spec:
      serviceAccountName: {{scalar .Name}}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 300
      securityContext:
        runAsNonRoot: true
{{- if not .OpenShift}}
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
{{- end}}
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
{{- template "nodeAffinity" .}}
        podAntiAffinity:
          # Preferred, because a required rule would also keep a member off this pod's node.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: postgres
                    app.kubernetes.io/instance: {{scalar .Name}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: postgres
              app.kubernetes.io/instance: {{scalar .Name}}
              app.kubernetes.io/component: read-replica
      containers:
        - name: {{scalar .Container}}
          image: {{scalar .Image}}
          imagePullPolicy: IfNotPresent
          command: [python3, /scripts/admin.py, start]
          env:
            - name: QUORATE_READ_REPLICA
              value: "true"
            - name: QUORATE_POD
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: QUORATE_CLUSTER
              value: {{scalar .Cluster}}
            - name: QUORATE_DNS_ZONE
              value: {{scalar .DNSZone}}
            - name: QUORATE_LISTEN
              value: {{scalar .Anywhere}}
            - name: QUORATE_MEMORY_LIMIT
              valueFrom:
                resourceFieldRef:
                  resource: limits.memory
                  divisor: "1"
            - name: PGHOST
              value: /tmp
            - name: HOME
              value: /tmp
            - name: LANG
              value: C.UTF-8
          ports:
            - name: client
              containerPort: {{.Ports.client}}
              protocol: TCP
            # It answers the health checks of Patroni's API.
            - name: patroni
              containerPort: {{.Ports.patroni}}
              protocol: TCP
          # A read replica is ready while it streams from the primary and has caught up.
          readinessProbe:
            httpGet:
              path: /replica
              port: patroni
              scheme: HTTPS
            periodSeconds: 3
            timeoutSeconds: 5
            failureThreshold: 5
          terminationMessagePolicy: FallbackToLogsOnError
{{- if or .Readers.Requests .Readers.Limits}}
          resources:
            requests:
{{- range $name, $quantity := .Readers.Requests}}
              {{scalar $name}}: {{scalar $quantity}}
{{- end}}
            limits:
{{- range $name, $quantity := .Readers.Limits}}
              {{scalar $name}}: {{scalar $quantity}}
{{- end}}
{{- end}}
          securityContext:
            allowPrivilegeEscalation: false
            privileged: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: datadir
              mountPath: /data
            - name: scripts
              mountPath: /scripts
              readOnly: true
            - name: state
              mountPath: /etc/quorate/state
              readOnly: true
            - name: tmp
              mountPath: /tmp
            - name: shm
              mountPath: /dev/shm
            - name: certificates
              mountPath: /etc/quorate/certificates
              readOnly: true
{{- template "names" .}}
{{- template "certificates" .}}
        - name: scripts
          configMap:
            name: {{scalar (print .Name "-scripts")}}
        # It names the database, so that a read replica never follows the lost side of a recovery.
        - name: state
          configMap:
            name: {{scalar .Readers.StateConfigMap}}
            items: [{key: database.json, path: database.json}]
            optional: true
        - name: tmp
          emptyDir: {}
        - name: shm
          emptyDir:
            medium: Memory
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: datadir
      spec:
        accessModes:
          - ReadWriteOnce
        volumeMode: Filesystem
        storageClassName: {{scalar .Readers.StorageClass}}
        resources:
          requests:
            storage: {{scalar .Readers.StorageSize}}
