# Three replicas with TLS. It needs Kubernetes 1.31, the image of the Dockerfile, and the secret `chat-certs`.
# docs/operating/hosts.md has the commands.

# Clients use this name. It leads only to replicas that are ready.
apiVersion: v1
kind: Service
metadata:
  name: chat-clients
spec:
  selector: {app: chat}
  ports:
    - {name: https, port: 7100}
---
# This gives each replica a name of its own.
apiVersion: v1
kind: Service
metadata:
  name: chat
spec:
  clusterIP: None
  # A replica is ready only after it has found the others by these names.
  publishNotReadyAddresses: true
  selector: {app: chat}
  ports:
    - {name: https, port: 7100}
    - {name: peers, port: 7200}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: chat
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: chat}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: chat
spec:
  serviceName: chat
  # This number alone does not change the members. Use `telegraft admin` for that.
  replicas: 3
  # A pod's number is its replica's id.
  ordinals: {start: 1}
  # One replica alone never gets ready, so all must start at once.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: chat}
  template:
    metadata:
      labels: {app: chat}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 2500
        runAsGroup: 2500
        fsGroup: 2500
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: chat}
      containers:
        - name: replica
          image: telegraft
          imagePullPolicy: IfNotPresent
          env:
            - name: ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          args:
            - node
            - --id=$(ID)
            - --listen=0.0.0.0:7100
            - --peer-listen=0.0.0.0:7200
            # Clients may be sent to this name, so the certificate must cover it.
            - --advertise-url=https://chat-$(ID).chat.$(NAMESPACE).svc:7100
            - --peers=1=chat-1.chat:7200,2=chat-2.chat:7200,3=chat-3.chat:7200
            - --data-dir=/data/replica
            - --certs=/certs
            # Delete this line after the first start. Then a replica that has lost its volume refuses to start.
            - --bootstrap
          ports:
            - {name: https, containerPort: 7100}
            - {name: peers, containerPort: 7200}
          # A replica may take minutes to read a long log.
          startupProbe:
            httpGet: {scheme: HTTPS, port: https, path: /healthz}
            periodSeconds: 1
            failureThreshold: 600
          livenessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /healthz}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /readyz}
            periodSeconds: 2
          resources:
            requests: {cpu: 250m, memory: 256Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            # Kubernetes would not renew a secret that is mounted with subPath.
            - {name: certs, mountPath: /certs, readOnly: true}
      volumes:
        - name: certs
          secret: {secretName: chat-certs, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
