{{.Header}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{scalar .Object}}
spec:
  replicas: 2
  revisionHistoryLimit: 3
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  template:
    spec:
      serviceAccountName: {{scalar .Object}}
      enableServiceLinks: false
      # Outlasts an admitted eviction, so that the pod can release the deployment lock.
      terminationGracePeriodSeconds: 80
      securityContext:
        runAsNonRoot: true
{{- if not .OpenShift}}
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
{{- end}}
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: quorate-drain}
      containers:
        - name: quorate
          image: {{scalar .Image}}
          command: [/usr/local/bin/quorate]
          args:
            - eviction-webhook
            - {{scalar (print "--cluster=" .Cluster)}}
            - {{scalar (print "--namespace=" .Namespace)}}
            - {{scalar (print "--deployment=" .Name)}}
            - --log-level=info
          env:
            # Detect a network partition within 10 seconds.
            - {name: HTTP2_READ_IDLE_TIMEOUT_SECONDS, value: "5"}
            - {name: HTTP2_PING_TIMEOUT_SECONDS, value: "5"}
          ports:
            # Private GKE control planes reach pods only on ports 443 and 10250.
            - {name: https, containerPort: 10250, protocol: TCP}
          # Needs only a valid certificate, and no other cluster.
          readinessProbe:
            httpGet: {scheme: HTTPS, path: /readyz, port: https}
            periodSeconds: 2
            timeoutSeconds: 5
          lifecycle:
            preStop:
              # Requests arrive until the API server has seen the pod terminate.
{{- if .SleepsWithCommand}}
              exec: {command: [/usr/local/bin/quorate, helper, sleep, 5s]}
{{- else}}
              sleep: {seconds: 5}
{{- end}}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: credentials, mountPath: {{scalar .CredentialsDir}}, readOnly: true}
{{- if .OwnProfile}}
            - {name: profile, mountPath: /etc/quorate/profile, readOnly: true}
{{- end}}
      volumes:
        - name: credentials
          secret: {secretName: {{scalar .Credentials}}, optional: true, defaultMode: 288} # 0440
{{- if .OwnProfile}}
        - name: profile
          configMap: {name: {{scalar .Object}}}
{{- end}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{scalar .Object}}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: quorate-drain}
---
# Overrides a default-deny policy. The addresses of the API servers are unknown.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{scalar .Object}}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: quorate-drain}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{protocol: TCP, port: 10250}]
  egress:
    - {}
