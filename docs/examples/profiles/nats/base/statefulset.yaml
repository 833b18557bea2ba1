# quorate adds the replica count, the server image, the QUORATE_* variables and the volume quorate-certificates.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: events
spec:
  serviceName: events
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: nats, app.kubernetes.io/instance: events}
  template:
    metadata:
      labels: {app.kubernetes.io/name: nats, app.kubernetes.io/instance: events}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60 # longer than lame_duck_duration
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: nats, app.kubernetes.io/instance: events}
      containers:
        - name: nats
          image: nats
          command: [sh, /etc/nats/config/start.sh]
          envFrom:
            - secretRef: {name: nats-users}
          ports:
            - {name: client, containerPort: 4222}
            - {name: cluster, containerPort: 6222}
            - {name: monitor, containerPort: 8222}
          # A restarted server is not ready until its streams have caught up, which may take up to an hour.
          startupProbe:
            httpGet: {path: /healthz, port: monitor}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1800
          # Later probes ignore the quorum: losing it must not restart servers or disconnect clients.
          readinessProbe:
            httpGet: {path: "/healthz?js-server-only=true", port: monitor}
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: "/healthz?js-enabled-only=true", port: monitor}
            periodSeconds: 30
            timeoutSeconds: 5
          lifecycle:
            # Lame duck mode transfers the server's stream leaderships and disconnects its clients gradually.
            preStop:
              exec:
                command: [nats-server, --signal, ldm=1]
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/nats/config, readOnly: true}
        - name: nats-box
          image: natsio/nats-box
          workingDir: / # the image starts in /root, which this user cannot access
          command: [sh, -c, 'trap exit TERM; while true; do sleep 3600 & wait; done']
          env:
            - {name: XDG_CONFIG_HOME, value: /etc/nats-box}
            - {name: NATS_CONTEXT, value: app}
          envFrom:
            - secretRef: {name: nats-users}
          resources:
            requests: {cpu: 100m, memory: 64Mi} # on a busy node, a smaller share makes health checks time out
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: contexts, mountPath: /etc/nats-box/nats/context, readOnly: true}
            - {name: quorate-certificates, mountPath: /etc/quorate/certificates, readOnly: true}
      volumes:
        - {name: config, configMap: {name: events-config}}
        - {name: contexts, configMap: {name: events-contexts}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        storageClassName: fast-ssd
        resources:
          requests: {storage: 10Gi}
