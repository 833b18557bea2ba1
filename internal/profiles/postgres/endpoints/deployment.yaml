{{.Header}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{scalar .Proxy.Name}}
  labels:
    app.kubernetes.io/name: haproxy
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: proxy
    app.kubernetes.io/managed-by: quorate
spec:
  replicas: 2
  revisionHistoryLimit: 3
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels:
      app.kubernetes.io/name: haproxy
      app.kubernetes.io/instance: {{scalar .Name}}
      app.kubernetes.io/component: proxy
  template:
    metadata:
      labels:
        app.kubernetes.io/name: haproxy
        app.kubernetes.io/instance: {{scalar .Name}}
        app.kubernetes.io/component: proxy
        app.kubernetes.io/managed-by: quorate
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Open connections have this long to finish.
      terminationGracePeriodSeconds: 30
{{- template "names" .}}
      securityContext:
        runAsNonRoot: true
{{- if not .OpenShift}}
        # The user haproxy of the official image.
        runAsUser: 99
        runAsGroup: 99
{{- end}}
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # Not required, because a new pod must be able to start beside an old one.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: haproxy
                    app.kubernetes.io/instance: {{scalar .Name}}
                    app.kubernetes.io/component: proxy
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: haproxy
              app.kubernetes.io/instance: {{scalar .Name}}
              app.kubernetes.io/component: proxy
      containers:
        - name: proxy
          image: {{scalar .Proxy.Image}}
          imagePullPolicy: IfNotPresent
          command: [bash, /etc/proxy/run.sh]
          ports:
            - {name: read-write, containerPort: {{.Proxy.Port}}, protocol: TCP}
            - {name: read-only, containerPort: 5433, protocol: TCP}
            - {name: metrics, containerPort: 8404, protocol: TCP}
          # Readiness does not depend on the database: a failover would otherwise need the Kubernetes
          # API to bring the Service back. The delay covers the first check of every replica.
          readinessProbe:
            httpGet: {path: /ready, port: metrics}
            initialDelaySeconds: 4
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            privileged: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: configuration, mountPath: /etc/proxy, readOnly: true}
            - {name: trusted, mountPath: /etc/trusted, readOnly: true}
            - {name: state, mountPath: /run/proxy}
      volumes:
        - name: configuration
          configMap:
            name: {{scalar .Proxy.Name}}
        # Only the CA bundle, and no key.
        - name: trusted
          secret:
            secretName: {{scalar .Certificates}}
            items:
              - {key: ca.crt, path: ca.crt}
        - name: state
          emptyDir: {sizeLimit: 8Mi}
