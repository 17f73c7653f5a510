# Three members on three machines, and any number of clients. Replace registry.example with your own registry, and
# run these commands. The first one stores the cluster's secret in the Secret `app`.
#
#   npx kontiki secret | kubectl create secret generic app --from-file=KONTIKI_SECRET=/dev/stdin
#   kubectl apply --filename kubernetes.yaml
#
# node_modules/kontiki/docs/guide/containers.md explains how to upgrade, add members and run `kontiki status`.
apiVersion: v1
kind: ConfigMap
metadata:
  name: app
data:
  # The name of a member's pod is its host name, and so its id.
  KONTIKI_ENDPOINTS: app-0=app-0.members:7001,app-1=app-1.members:7001,app-2=app-2.members:7001
  KONTIKI_REVOKED_FILE: /revoked/callers
---
# To revoke a credential, add its name below, and run this command. The members need no restart.
# Without the selector, it would also undo `kubectl set image` and `kubectl scale`.
#
#   kubectl apply --filename kubernetes.yaml --selector list=revoked
apiVersion: v1
kind: ConfigMap
metadata:
  name: revoked
  labels: {list: revoked}
data:
  callers: |
    # One revoked caller on each line, as NAME or NAME@DATE
---
# This Service gives each member a stable DNS name.
apiVersion: v1
kind: Service
metadata:
  name: members
spec:
  clusterIP: None
  publishNotReadyAddresses: true # The members must reach each other to become ready.
  selector: {app: app, role: member}
  ports: [{name: raft, port: 7001}]
---
# This Service spreads HTTP requests over the members and the clients.
apiVersion: v1
kind: Service
metadata:
  name: app
spec:
  selector: {app: app}
  ports: [{name: http, port: 80, targetPort: http}]
---
# The members. Their number must match the cluster's membership, so scale the clients instead.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: app
spec:
  serviceName: members
  replicas: 3
  podManagementPolicy: Parallel # The first start needs all pods.
  updateStrategy: {type: OnDelete} # A rolling update could stop a second pod while one is down.
  selector:
    matchLabels: {app: app, role: member}
  template:
    metadata:
      labels: {app: app, role: member}
      annotations: {prometheus.io/scrape: 'true', prometheus.io/port: '8001'}
    spec:
      # A machine with two of three members would take the majority with it. To try this file on a
      # single machine, delete `affinity`.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: app, role: member}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: app, role: member}
      terminationGracePeriodSeconds: 30
      shareProcessNamespace: true # This gives the pod an init process.
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 1000 # This gives the image's user access to the volumes.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: app
          image: registry.example/app:1
          envFrom:
            - configMapRef: {name: app}
            - secretRef: {name: app}
          ports:
            - {name: raft, containerPort: 7001}
            - {name: http, containerPort: 8001}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # The application listens once it is ready, which takes as long as the majority is down.
          startupProbe: {tcpSocket: {port: http}, periodSeconds: 5, failureThreshold: 720}
          livenessProbe: {httpGet: {path: /live, port: http}, timeoutSeconds: 6, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /ready, port: http}, timeoutSeconds: 6, periodSeconds: 5}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: revoked, mountPath: /revoked, readOnly: true} # A `subPath` would never be updated.
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: revoked, configMap: {name: revoked}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
# Kubernetes evicts a member only while all others are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: app
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: app, role: member}
---
# The clients run the same image without data. Scale them freely, also to zero. To limit their rights, give them
# another Secret, whose KONTIKI_SECRET is a credential: node_modules/kontiki/docs/guide/credentials.md
apiVersion: apps/v1
kind: Deployment
metadata:
  name: client
spec:
  replicas: 1
  selector:
    matchLabels: {app: app, role: client}
  template:
    metadata:
      labels: {app: app, role: client}
      annotations: {prometheus.io/scrape: 'true', prometheus.io/port: '8001'}
    spec:
      terminationGracePeriodSeconds: 30
      shareProcessNamespace: true # This gives the pod an init process.
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 1000 # This gives the image's user access to the volumes.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: app
          image: registry.example/app:1
          envFrom:
            - configMapRef: {name: app}
            - secretRef: {name: app}
          env:
            - {name: KONTIKI_ROLE, value: client}
          ports:
            - {name: http, containerPort: 8001}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # The application listens once it is ready, which takes as long as the majority is down.
          startupProbe: {tcpSocket: {port: http}, periodSeconds: 5, failureThreshold: 720}
          livenessProbe: {httpGet: {path: /live, port: http}, timeoutSeconds: 6, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /ready, port: http}, timeoutSeconds: 6, periodSeconds: 5}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: tmp, emptyDir: {}}
---
# The archive lets you undo a command, or return to any second: node_modules/kontiki/docs/guide/backup-and-recovery.md
apiVersion: apps/v1
kind: Deployment
metadata:
  name: archive
spec:
  replicas: 1
  strategy: {type: Recreate} # Only one pod can mount the volume.
  selector:
    matchLabels: {role: archive}
  template:
    metadata:
      labels: {role: archive}
    spec:
      shareProcessNamespace: true # This gives the pod an init process.
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 1000 # This gives the image's user access to the volumes.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: archive
          image: registry.example/app:1
          command: [kontiki, archive, /archive, --keep, 14d]
          envFrom:
            - configMapRef: {name: app}
            - secretRef: {name: app}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: archive, mountPath: /archive}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: archive, persistentVolumeClaim: {claimName: archive}}
        - {name: tmp, emptyDir: {}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: archive
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 50Gi}
