{{.Header}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{scalar .Object}}
  namespace: {{scalar .Namespace}}
  labels:
    app.kubernetes.io/name: quorate-dns
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: {{scalar .Component}}
    app.kubernetes.io/managed-by: quorate
spec:
  # The replicas are independent: each serves records from its own watches, without leader
  # election.
  replicas: 2
  revisionHistoryLimit: 3
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate-dns
      app.kubernetes.io/instance: {{scalar .Name}}
      app.kubernetes.io/component: {{scalar .Component}}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: quorate-dns
        app.kubernetes.io/instance: {{scalar .Name}}
        app.kubernetes.io/component: {{scalar .Component}}
        app.kubernetes.io/managed-by: quorate
      annotations:
        # Hash of the Corefile and the topology's DNS settings. A change rolls the pods.
        quorate.dev/authority: {{scalar .Digest}}
    spec:
      serviceAccountName: {{scalar .PodAccount}}
{{- if .PriorityClass}}
      priorityClassName: {{scalar .PriorityClass}}
{{- end}}
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Points /etc/resolv.conf at the cluster DNS, which is the forwarder's upstream.
      dnsPolicy: ClusterFirst
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
{{- if .OpenShift}}
        # OpenShift assigns the user and fsGroup from the namespace's range and rejects other
        # values. Only that group can read the mounted credentials.
{{- else}}
        runAsUser: 65532
        runAsGroup: 65532
        # Only this group can read the mounted credentials.
        fsGroup: 65532
{{- end}}
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # Preferred, not required: if only one node is available, the new pod must be able to
          # start next to the old pod.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: quorate-dns
                    app.kubernetes.io/instance: {{scalar .Name}}
                    app.kubernetes.io/component: {{scalar .Component}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: quorate-dns
              app.kubernetes.io/instance: {{scalar .Name}}
              app.kubernetes.io/component: {{scalar .Component}}
      containers:
        - name: quorate
          image: {{scalar .Image}}
          imagePullPolicy: IfNotPresent
          command:
            - /usr/local/bin/quorate
          args:
            - dns
            - serve
            - {{scalar (print "--in-cluster=" .Cluster)}}
            - --file=/etc/quorate/topology/topology.yaml
            - {{scalar (print "--credentials=" .CredentialsDir)}}
            # Loopback only: pods query the forwarder, and the quorate CLI connects by port-forward.
            - --listen=127.0.0.1:{{.Port}}
            - --health=:{{.HealthPort}}
            # Saves the last known records of all clusters, so that an unreachable cluster still
            # resolves after a container restart. New pods read a copy that is stored with the
            # credentials.
            - --state={{.StateDir}}/state.json
            - --log-level=info
{{- range .Services}}
            # Maps each StatefulSet to the governing Service that publishes its pod addresses.
            - {{scalar (print "--service=" .)}}
{{- end}}
{{- range .SRVPorts}}
            - {{scalar (print "--srv-port=" .)}}
{{- end}}
          env:
            # A network partition drops packets silently. These set client-go's HTTP/2 idle and ping
            # timeouts, so that a hung watch is detected within 10 seconds instead of the default 45
            # (30 + 15).
            - name: HTTP2_READ_IDLE_TIMEOUT_SECONDS
              value: "5"
            - name: HTTP2_PING_TIMEOUT_SECONDS
              value: "5"
          ports:
            - name: health
              containerPort: {{.HealthPort}}
              protocol: TCP
          # Ready once the local cluster is synced. An unreachable remote cluster must not take down
          # DNS for all clusters.
          readinessProbe:
            httpGet:
              path: /readyz
              port: health
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          livenessProbe:
            httpGet:
              path: /livez
              port: health
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          lifecycle:
            preStop:
              # Outlasts the forwarder's lameduck period, during which queries still arrive. The
              # image has no shell.
{{- if .SleepsWithCommand}}
              exec:
                command: [/usr/local/bin/quorate, helper, sleep, 8s]
{{- else}}
              sleep:
                seconds: 8
{{- end}}
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            privileged: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: topology
              mountPath: /etc/quorate/topology
              readOnly: true
            - name: credentials
              mountPath: {{scalar .CredentialsDir}}
              readOnly: true
            - name: account
              mountPath: /var/run/secrets/kubernetes.io/serviceaccount
              readOnly: true
            # The only writable path.
            - name: state
              mountPath: {{.StateDir}}
        - name: coredns
          image: {{scalar .Forwarder}}
          imagePullPolicy: IfNotPresent
          # Appended to the image's entrypoint.
          args:
            - -conf
            - /etc/coredns/Corefile
          ports:
            - name: dns
              containerPort: {{.DNSPort}}
              protocol: UDP
            - name: dns-tcp
              containerPort: {{.DNSPort}}
              protocol: TCP
            - name: fwd-health
              containerPort: {{.ForwarderHealthPort}}
              protocol: TCP
            - name: fwd-ready
              containerPort: {{.ForwarderReadyPort}}
              protocol: TCP
          readinessProbe:
            httpGet:
              path: /ready
              port: fwd-ready
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          livenessProbe:
            httpGet:
              path: /health
              port: fwd-health
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 5
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            privileged: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              # The official CoreDNS binary has this file capability, and cannot be executed if it
              # is dropped (execve(2), EPERM). Privilege escalation is disabled, so no process gains
              # it.
              add: [NET_BIND_SERVICE]
          volumeMounts:
            - name: corefile
              mountPath: /etc/coredns
              readOnly: true
      volumes:
        - name: topology
          configMap:
            name: {{scalar .Object}}
            items:
              - key: topology.yaml
                path: topology.yaml
        - name: corefile
          configMap:
            name: {{scalar .Object}}
            items:
              - key: Corefile
                path: Corefile
        - name: credentials
          secret:
            secretName: {{scalar .Credentials}}
            # The Secret does not exist before the first quorate apply. Without it, only this
            # cluster's records are served.
            optional: true
            defaultMode: 288 # 0440
        # Equivalent to the automounted ServiceAccount token, but mounted only in the container
        # that needs it.
        - name: account
          projected:
            defaultMode: 288 # 0440
            sources:
              - serviceAccountToken:
                  path: token
                  expirationSeconds: 3607
              - configMap:
                  name: kube-root-ca.crt
                  items:
                    - key: ca.crt
                      path: ca.crt
              - downwardAPI:
                  items:
                    - path: namespace
                      fieldRef:
                        apiVersion: v1
                        fieldPath: metadata.namespace
        # Survives container restarts, but not deletion of the pod.
        - name: state
          emptyDir:
            sizeLimit: 64Mi
