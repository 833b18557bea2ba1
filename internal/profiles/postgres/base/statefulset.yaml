{{.Header}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{scalar .Name}}
  labels:
    app.kubernetes.io/name: postgres
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: database
    app.kubernetes.io/managed-by: quorate
spec:
  # replicas is set in the overlay.
  serviceName: {{scalar .Name}}
  # Start all replicas in parallel. With OrderedReady, after a full outage, a replica that
  # cannot become ready would block the others from starting.
  podManagementPolicy: Parallel
  updateStrategy:
    # quorate manages the partition: see the overlay's kustomization.yaml.
    type: RollingUpdate
  # Retain PVCs on scale-down and when the StatefulSet is deleted. A replica that returns
  # without its volumes does not start until `quorate replace` has admitted it.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: postgres
      app.kubernetes.io/instance: {{scalar .Name}}
      app.kubernetes.io/component: database
  template:
    metadata:
      labels:
        app.kubernetes.io/name: postgres
        app.kubernetes.io/instance: {{scalar .Name}}
        app.kubernetes.io/component: database
        app.kubernetes.io/managed-by: quorate
      annotations:
        kubectl.kubernetes.io/default-container: {{scalar .Container}}
    spec:
      serviceAccountName: {{scalar .Name}}
      automountServiceAccountToken: false
      # etcd and Patroni read ETCD_* and PATRONI_* variables, which a Service could inject.
      enableServiceLinks: false
      # Covers the shutdown checkpoint. If it takes longer, the next start replays the WAL.
      terminationGracePeriodSeconds: 300
      securityContext:
        runAsNonRoot: true
{{- if not .OpenShift}}
        # The user postgres of the official image.
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
{{- end}}
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # Required, not preferred: one node failure must not take down two replicas.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: postgres
                  app.kubernetes.io/instance: {{scalar .Name}}
                  app.kubernetes.io/component: database
{{- if .PerZone}}
      # No topology spread constraint: each availability zone has its own pinned StatefulSet.
{{- else}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
{{- if eq .ZoneSource "none"}}
          # locality.zone is none, so zone labels on nodes are optional. They are used if present.
          whenUnsatisfiable: ScheduleAnyway
{{- else}}
          whenUnsatisfiable: DoNotSchedule
{{- end}}
          # Ignore a zone whose nodes are all tainted (unreachable, not ready). Otherwise its count
          # of zero would block the scheduling of a restarted replica in a healthy zone. minDomains
          # is unset for the same reason.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: postgres
              app.kubernetes.io/instance: {{scalar .Name}}
              app.kubernetes.io/component: database
{{- end}}
      initContainers:
        # Keeps etcd from starting with an empty volume, unless quorate has admitted the replica
        # and PostgreSQL has no data either. The etcd image has no shell to check that.
        - name: check-volumes
          image: {{scalar .Image}}
          imagePullPolicy: IfNotPresent
          command: [python3, /scripts/admin.py, check-volumes]
          env:
            - name: QUORATE_POD
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: QUORATE_DNS_ZONE
              value: {{scalar .DNSZone}}
            - name: QUORATE_MEMBER_STATE
              valueFrom:
                configMapKeyRef:
                  name: {{scalar .MemberList}}
                  key: state
            - name: QUORATE_JOINER
              valueFrom:
                configMapKeyRef:
                  name: {{scalar .MemberList}}
                  key: joiner
          terminationMessagePolicy: FallbackToLogsOnError
{{- if or .Requests .Limits}}
          resources:
            requests:
{{- range $name, $quantity := .Requests}}
              {{scalar $name}}: {{scalar $quantity}}
{{- end}}
            limits:
{{- range $name, $quantity := .Limits}}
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
            - name: etcd
              mountPath: /etcd
            - name: scripts
              mountPath: /scripts
              readOnly: true
        # A native sidecar stops after Patroni, which needs it to release the leader key. It has
        # no probes, because PostgreSQL keeps serving without it in Patroni's failsafe mode.
        - name: etcd
          image: {{scalar .Sidecars.etcd.Image}}
          imagePullPolicy: IfNotPresent
          restartPolicy: Always
          command:
            - /usr/local/bin/etcd
            - --data-dir=/etcd/data
            # A recovery sets another generation, so that its etcd rejects the lost members.
            - {{scalar (print "--initial-cluster-token=" .DNSZone "-$(QUORATE_GENERATION)")}}
            - {{scalar (print "--listen-peer-urls=https://" .Anywhere ":" .Ports.peer)}}
            # Only this pod's Patroni is a client. The host network shares its loopback interface
            # with the node, so that port too accepts only certificates for the members' name.
            - --listen-client-http-urls=https://127.0.0.1:2379
            # Only this container mounts the socket. etcd's HTTP gateway cannot connect to its own
            # gRPC server over TLS if --client-cert-allowed-hostname is set.
            - --listen-client-urls=unix:///run/etcd/grpc.sock
            - --advertise-client-urls=https://127.0.0.1:2379
            - --cert-file=/etc/quorate/certificates/member.crt
            - --key-file=/etc/quorate/certificates/member.key
            - --trusted-ca-file=/etc/quorate/certificates/ca.crt
            - --client-cert-auth=true
            - {{scalar (print "--client-cert-allowed-hostname=member." .DNSZone)}}
            - --peer-cert-file=/etc/quorate/certificates/member.crt
            - --peer-key-file=/etc/quorate/certificates/member.key
            - --peer-trusted-ca-file=/etc/quorate/certificates/ca.crt
            - --peer-client-cert-auth=true
            - --peer-skip-client-san-verification=true
            - {{scalar (print "--peer-cert-allowed-hostname=member." .DNSZone)}}
            # For regions up to 250 ms apart, as in the etcd profile.
            - --heartbeat-interval=250
            - --election-timeout=2500
            - --auto-compaction-mode=periodic
            - --auto-compaction-retention=1h
            - --quota-backend-bytes=268435456
            - --log-level=warn
          env:
            - name: QUORATE_POD
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            # A member with data ignores these. quorate manages the ConfigMap.
            - name: ETCD_INITIAL_CLUSTER
              valueFrom:
                configMapKeyRef:
                  name: {{scalar .MemberList}}
                  key: list
            - name: ETCD_INITIAL_CLUSTER_STATE
              valueFrom:
                configMapKeyRef:
                  name: {{scalar .MemberList}}
                  key: initial_state
            - name: QUORATE_GENERATION
              valueFrom:
                configMapKeyRef:
                  name: {{scalar .MemberList}}
                  key: generation
          ports:
            - name: peer
              containerPort: {{.Ports.peer}}
              protocol: TCP
{{- if or .Sidecars.etcd.Requests .Sidecars.etcd.Limits}}
          resources:
            requests:
{{- range $name, $quantity := .Sidecars.etcd.Requests}}
              {{scalar $name}}: {{scalar $quantity}}
{{- end}}
            limits:
{{- range $name, $quantity := .Sidecars.etcd.Limits}}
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
            - name: etcd
              mountPath: /etcd
            - name: etcd-socket
              mountPath: /run/etcd
            - name: certificates
              mountPath: /etc/quorate/certificates
              readOnly: true
      containers:
        - name: {{scalar .Container}}
          image: {{scalar .Image}}
          imagePullPolicy: IfNotPresent
          command: [python3, /scripts/admin.py, start]
          env:
            - name: QUORATE_POD
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: QUORATE_DNS_ZONE
              value: {{scalar .DNSZone}}
            - name: QUORATE_MEMBER_STATE
              valueFrom:
                configMapKeyRef:
                  name: {{scalar .MemberList}}
                  key: state
            - name: QUORATE_LISTEN
              value: {{scalar .Anywhere}}
            - name: QUORATE_MEMORY_LIMIT
              valueFrom:
                resourceFieldRef:
                  resource: limits.memory
                  divisor: "1"
            # Patroni cannot tell a member's certificate from an application's.
            - name: QUORATE_API_SECRET
              valueFrom:
                secretKeyRef:
                  name: {{scalar .GeneratedSecret}}
                  key: QUORATE_API_SECRET
            - name: PATRONICTL_CONFIG_FILE
              value: /tmp/patroni.yaml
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
            - name: patroni
              containerPort: {{.Ports.patroni}}
              protocol: TCP
          # There is no liveness probe: Patroni opens its port only once etcd has a quorum.
          readinessProbe:
            httpGet:
{{- if index .Installed "profileRevision"}}
              path: /readiness
{{- else}}
              # Since Patroni 4.1, /readiness also fails in a standby that has lost its primary.
              path: /health
{{- end}}
              port: patroni
              scheme: HTTPS
            periodSeconds: 3
            timeoutSeconds: 5
            failureThreshold: 3
          terminationMessagePolicy: FallbackToLogsOnError
{{- if or .Requests .Limits}}
          resources:
            requests:
{{- range $name, $quantity := .Requests}}
              {{scalar $name}}: {{scalar $quantity}}
{{- end}}
            limits:
{{- range $name, $quantity := .Limits}}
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
            - name: tmp
              mountPath: /tmp
            - name: shm
              mountPath: /dev/shm
            - name: certificates
              mountPath: /etc/quorate/certificates
              readOnly: true
{{- if .ArchiveSecret}}
            - name: archive
              mountPath: /etc/quorate/archive
              readOnly: true
{{- end}}
{{- template "certificates" .}}
{{- if .ArchiveSecret}}
        # Without the Secret, the database still starts, and keeps its WAL.
        - name: archive
          secret:
            secretName: {{scalar .ArchiveSecret}}
            defaultMode: 288
            optional: true
{{- end}}
        - name: scripts
          configMap:
            name: {{scalar (print .Name "-scripts")}}
        - name: etcd-socket
          emptyDir: {}
        - name: tmp
          emptyDir: {}
        # Parallel queries need more than the container runtime's 64 MiB.
        - name: shm
          emptyDir:
            medium: Memory
  # Immutable. etcd has its own volume, so that a full or busy data volume cannot stop it.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: datadir
      spec:
        accessModes:
          - ReadWriteOnce
        volumeMode: Filesystem
        storageClassName: {{scalar .StorageClass}}
        resources:
          requests:
            storage: {{scalar .StorageSize}}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: etcd
      spec:
        accessModes:
          - ReadWriteOnce
        volumeMode: Filesystem
        storageClassName: {{scalar .Sidecars.etcd.StorageClass}}
        resources:
          requests:
            storage: {{scalar .Sidecars.etcd.StorageSize}}
