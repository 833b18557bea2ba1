{{.Header}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{scalar .Name}}
  labels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: database
    app.kubernetes.io/managed-by: quorate
spec:
  # replicas is in the overlay.
  serviceName: {{scalar .Name}}
  # All replicas start at once. Under OrderedReady, after an outage of all of them,
  # one that cannot become ready would keep the others from starting.
  podManagementPolicy: Parallel
  updateStrategy:
    # No partition: see the note in the overlay.
    type: RollingUpdate
  # Data outlives a scale-in and the StatefulSet itself. A member that comes back
  # without its data has to be removed and added, and until then it may vote twice.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: etcd
      app.kubernetes.io/instance: {{scalar .Name}}
      app.kubernetes.io/component: database
  template:
    metadata:
      labels:
        app.kubernetes.io/name: etcd
        app.kubernetes.io/instance: {{scalar .Name}}
        app.kubernetes.io/component: database
        app.kubernetes.io/managed-by: quorate
{{- if .Optional}}
      annotations:
        quorate.dev/tls: optional
{{- end}}
    spec:
      serviceAccountName: {{scalar .Name}}
      automountServiceAccountToken: false
      # etcd reads every variable ETCD_* as one of its flags, and a Service whose name
      # begins with etcd would set some.
      enableServiceLinks: false
      # The preStop sleep and the member's own end: a leader first hands leadership
      # over, for which it takes at most 5 s and two election timeouts
      # (ServerConfig.ReqTimeout), then closes its connections and its files.
      terminationGracePeriodSeconds: 60
      securityContext:
{{- if .Restricted}}
{{- template "podUser" .}}
{{- else}}
        # The image runs as root, and its volume may belong to root alone (that of a
        # host-path provisioner does, with mode 0750), so that runAsNonRoot would
        # break it. Root has no capability here: see the container.
{{- end}}
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # Required, not preferred: two replicas on one node fall together.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: etcd
                  app.kubernetes.io/instance: {{scalar .Name}}
                  app.kubernetes.io/component: database
{{- if .PerZone}}
      # No spread over zones: every zone has a StatefulSet of its own, pinned to it.
{{- else}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
{{- if eq .ZoneSource "none"}}
          # locality.zone is none: nodes need not have zone labels. They are used
          # where they exist.
          whenUnsatisfiable: ScheduleAnyway
{{- else}}
          whenUnsatisfiable: DoNotSchedule
{{- end}}
          # A zone whose nodes are all tainted (unreachable, not ready) does not
          # count, or its zero replicas would keep a restarted replica of a healthy
          # zone from being scheduled. For the same reason there is no minDomains.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: etcd
              app.kubernetes.io/instance: {{scalar .Name}}
              app.kubernetes.io/component: database
{{- end}}
      containers:
        - name: {{scalar .Container}}
          image: {{scalar .Image}}
          imagePullPolicy: IfNotPresent
          # What is the same in every cluster; args, in the overlay, is what differs.
          # The kubelet expands $(NAME); there is no shell in the image, and SIGTERM
          # reaches etcd directly.
          command:
            - /usr/local/bin/etcd
            # A directory of its own in the volume: etcd wants mode 0700, and the
            # volume's root may hold lost+found.
            - --data-dir=/var/lib/etcd/data
{{- if not .MemberList}}
            # Every replica of every cluster, as of the first start of all. Once a
            # member has data the list is ignored, so that another one would restart
            # all of them and add nobody: quorate refuses to change it.
            - {{scalar (print "--initial-cluster=" (each .Replicas (print "{pod}.{cluster}=" .Scheme "://{host}:{port}") .Ports.peer))}}
            - --initial-cluster-state=new
{{- end}}
            # Goes into the IDs of the cluster and its members: a member of another
            # deployment that is reached by mistake is refused.
            - {{scalar (print "--initial-cluster-token=" .Name)}}
            - {{scalar (print "--listen-peer-urls=" .Scheme "://" .Anywhere ":" .Ports.peer)}}
{{- if .Optional}}
            # Clients with certificates and clients without, at one port.
            - {{scalar (print "--listen-client-urls=https://" .Anywhere ":" .Ports.client ",http://" .Anywhere ":" .Ports.client)}}
{{- else}}
            - {{scalar (print "--listen-client-urls=" .Scheme "://" .Anywhere ":" .Ports.client)}}
{{- end}}
{{- if .Secure}}
            - --cert-file=/etc/etcd/certificates/member.crt
            - --key-file=/etc/etcd/certificates/member.key
            - --trusted-ca-file=/etc/etcd/certificates/ca.crt
            - --client-cert-auth=true
            - --peer-cert-file=/etc/etcd/certificates/member.crt
            - --peer-key-file=/etc/etcd/certificates/member.key
            - --peer-trusted-ca-file=/etc/etcd/certificates/ca.crt
            - --peer-client-cert-auth=true
            # Who calls as a member must have a certificate with the members' own name. Its address would be looked
            # up as well, which fails for wildcards and behind NAT (client/pkg/transport/listener_tls.go).
            - --peer-skip-client-san-verification=true
            - {{scalar (print "--peer-cert-allowed-hostname=member." .DNSZone)}}
{{- end}}
            # Probes and metrics have a listener of their own, which answers from the
            # start; the one for clients opens late where there is no quorum.
            - {{scalar (print "--listen-metrics-urls=http://" .Anywhere ":" .Ports.metrics)}}
            # A heartbeat takes about the longest round trip between two members, and an
            # election timeout at least ten of those (etcd.io, "Tuning"): the defaults of
            # 100 ms and 1 s are for one data centre, these for regions up to 250 ms
            # apart. All members must have the same.
            - --heartbeat-interval=250
            - --election-timeout=2500
            # History is kept for an hour. Without compaction every change stays until
            # the quota is used up, and then nothing can be written.
            - --auto-compaction-mode=periodic
            - --auto-compaction-retention=1h
{{- if .DataQuota}}
            # spec.dataQuota in bytes: the volume must be larger, since the write-ahead log
            # and snapshots come on top.
            - {{scalar (print "--quota-backend-bytes=" .DataQuota)}}
{{- else}}
            # 2 GiB, etcd's own default, written out: the volume must be larger, since the
            # write-ahead log and snapshots come on top.
            - --quota-backend-bytes=2147483648
{{- end}}
{{- if .DataChecks}}
            # A member compares its data with the others' before it serves, and ends if it differs; the leader compares
            # all after each compaction, and raises alarm CORRUPT (etcd.io, "Data Corruption").
            - --feature-gates=InitialCorruptCheck=true,CompactHashCheck=true
{{- end}}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
{{- if .MemberList}}
            # Whether a member without data founds a database, joins one, or ends with an
            # error; one with data reads neither. No overlay has this ConfigMap: quorate
            # writes it, or see founding/. Never optional, since etcd founds a database of
            # its own without these, and never beside the flags, or it exits.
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
{{- end}}
{{- if index .Limits "cpu"}}
            # As many threads as CPUs granted, not as the node has.
            - name: GOMAXPROCS
              valueFrom:
                resourceFieldRef:
                  resource: limits.cpu
                  divisor: "1"
{{- end}}
          ports:
            - name: client
              containerPort: {{.Ports.client}}
              protocol: TCP
            - name: peer
              containerPort: {{.Ports.peer}}
              protocol: TCP
            - name: metrics
              containerPort: {{.Ports.metrics}}
              protocol: TCP
          # All checks of etcd 3.6 and 3.7 (etcdhttp/health.go) but linearizable_read,
          # which needs a quorum: a member that lost its peers can still serve
          # serializable reads, and taking it out of Services would not bring them
          # back. Whether there is a quorum is asked of all regions by quorate's gate.
          # A member that does not vote yet (a learner) is not ready.
          readinessProbe:
            httpGet:
              path: /readyz?exclude=linearizable_read
              port: metrics
              scheme: HTTP
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          # A read of the member's own data: it fails where this member hangs, never
          # because others are down, so that no outage of a quorum restarts anybody.
          # Patient, since a slow disk is not mended by a restart.
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
              scheme: HTTP
            periodSeconds: 10
            timeoutSeconds: 15
            failureThreshold: 8
          # Until it has read its log a member does not listen; one with much data may
          # take long. It is given half an hour before liveness counts.
          startupProbe:
            httpGet:
              path: /livez
              port: metrics
              scheme: HTTP
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 360
          lifecycle:
            preStop:
              # The kubelet's own sleep (KEP-3960), since the image has no shell: etcd
              # goes on serving until the endpoints of Services no longer name it.
              sleep:
                seconds: 5
{{- if or .Requests .Limits}}
          # Equal requests and limits: nothing else on the node takes what was promised.
          resources:
{{- if .Requests}}
            requests:
{{- range $name, $quantity := .Requests}}
              {{scalar $name}}: {{scalar $quantity}}
{{- end}}
{{- end}}
{{- if .Limits}}
            limits:
{{- range $name, $quantity := .Limits}}
              {{scalar $name}}: {{scalar $quantity}}
{{- end}}
{{- end}}
{{- end}}
          securityContext:
            allowPrivilegeEscalation: false
            privileged: false
            # It writes to its volume alone, which belongs to the user it runs as.
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: datadir
              mountPath: /var/lib/etcd
{{- if .Secure}}
            - name: certificates
              mountPath: /etc/etcd/certificates
              readOnly: true
{{- end}}
{{- template "certificates" .}}
  # Immutable once created. apiVersion, kind and volumeMode are what the API server
  # would fill in: written out, the field compares equal with the live one.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: datadir
      spec:
        accessModes:
          - ReadWriteOnce
        volumeMode: Filesystem
        # Always named: default classes are often the slow ones, and etcd waits for
        # every write to reach the disk.
        storageClassName: {{scalar .StorageClass}}
        resources:
          requests:
            storage: {{scalar .StorageSize}}
