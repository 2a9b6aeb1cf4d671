# Three members as a StatefulSet, in the namespace muster. The secrets muster-client-tls and muster-peer-tls have ca.crt,
# tls.crt and tls.key, as cert-manager writes them, for servers and for clients, valid for
# *.muster-headless.muster.svc.cluster.local and muster.muster.svc.cluster.local. When they are renewed, the members take
# the new files by themselves. This is Muster's Helm chart with some of its values; `musterd init helm` writes the chart.
#
# muster-peer-tls needs an issuer of its own, which signs for nobody else: whoever has a certificate of its authority can
# write anything.
#
# The secret muster-secrets-key has the key that encrypts secrets. No backup has it, so keep the file:
#   openssl rand -hex 32 > secrets-key
#   kubectl create secret generic muster-secrets-key --namespace muster --from-file=keys=secrets-key
#
# A container of yours finds the members by MUSTER_ENDPOINTS=https://muster.muster.svc.cluster.local:2379, and by the files that
# MUSTER_CACERT, MUSTER_CERT and MUSTER_KEY name. It registers the address of its pod (status.podIP), never localhost.
---
# Only members reach the peer port. Not every network plugin enforces this; the peers' certificates hold on all of them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: muster
  namespace: muster
  labels:
    app.kubernetes.io/name: muster
    app.kubernetes.io/instance: muster
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: muster
      app.kubernetes.io/instance: muster
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: muster
              app.kubernetes.io/instance: muster
      ports:
        - port: 2380
    # Every other port: clients, metrics, and wherever DNS, xDS or a sidecar listen.
    - ports:
        - port: 2379
        - port: 2381
        - { port: 1, endPort: 2378 }
        - { port: 2382, endPort: 65535 }
        - protocol: UDP
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: muster
  namespace: muster
  labels:
    app.kubernetes.io/name: muster
    app.kubernetes.io/instance: muster
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: muster
      app.kubernetes.io/instance: muster
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: muster
  namespace: muster
  labels:
    app.kubernetes.io/name: muster
    app.kubernetes.io/instance: muster
---
# Lets a pod read the desired number of replicas.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: muster
  namespace: muster
  labels:
    app.kubernetes.io/name: muster
    app.kubernetes.io/instance: muster
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [muster]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: muster
  namespace: muster
  labels:
    app.kubernetes.io/name: muster
    app.kubernetes.io/instance: muster
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: muster
subjects:
  - kind: ServiceAccount
    name: muster
    namespace: muster
---
# Gives every member a name, before it is ready too: members find each other by it.
apiVersion: v1
kind: Service
metadata:
  name: muster-headless
  namespace: muster
  labels:
    app.kubernetes.io/name: muster
    app.kubernetes.io/instance: muster
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: muster
    app.kubernetes.io/instance: muster
  ports:
    - name: client
      port: 2379
    - name: peer
      port: 2380
    - name: metrics
      port: 2381
---
# Where clients connect.
apiVersion: v1
kind: Service
metadata:
  name: muster
  namespace: muster
  labels:
    app.kubernetes.io/name: muster
    app.kubernetes.io/instance: muster
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: muster
    app.kubernetes.io/instance: muster
  ports:
    - name: client
      port: 2379
      targetPort: client
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: muster
  namespace: muster
  labels:
    app.kubernetes.io/name: muster
    app.kubernetes.io/instance: muster
  annotations:
    muster-founders: "3"
spec:
  serviceName: muster-headless
  replicas: 3
  # The pods of a new cluster must start together: none is ready until all of them run.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: muster
      app.kubernetes.io/instance: muster
  template:
    metadata:
      labels:
        app.kubernetes.io/name: muster
        app.kubernetes.io/instance: muster
      annotations:
        prometheus.io/port: "2381"
        prometheus.io/scrape: "true"
    spec:
      serviceAccountName: muster
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 60
      enableServiceLinks: false
      securityContext:
        fsGroup: 1001
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: muster
                  app.kubernetes.io/instance: muster
      containers:
        - name: muster
          image: muster:latest
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
            runAsGroup: 1001
            runAsNonRoot: true
            runAsUser: 1001
            seccompProfile:
              type: RuntimeDefault
          # The member finds its place in the cluster by itself, also with a new disk.
          args: [--join]
          env:
            - name: ETCD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: ETCD_DATA_DIR
              value: /var/lib/muster/data
            - name: ETCD_LISTEN_CLIENT_URLS
              value: https://0.0.0.0:2379
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: https://$(ETCD_NAME).muster-headless.muster.svc.cluster.local:2379
            - name: ETCD_LISTEN_PEER_URLS
              value: https://0.0.0.0:2380
            - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
              value: https://$(ETCD_NAME).muster-headless.muster.svc.cluster.local:2380
            - name: ETCD_INITIAL_CLUSTER
              value: muster-0=https://muster-0.muster-headless.muster.svc.cluster.local:2380,muster-1=https://muster-1.muster-headless.muster.svc.cluster.local:2380,muster-2=https://muster-2.muster-headless.muster.svc.cluster.local:2380
            - name: ETCD_INITIAL_CLUSTER_TOKEN
              value: "muster"
            - name: ETCD_LISTEN_METRICS_URLS
              value: http://0.0.0.0:2381
            - name: MUSTER_SECRETS_KEY_FILE
              value: /etc/muster/secrets-key/keys
            - name: ETCD_LOG_LEVEL
              value: info
            - name: ETCD_CERT_FILE
              value: /etc/muster/client/tls.crt
            - name: ETCD_KEY_FILE
              value: /etc/muster/client/tls.key
            - name: ETCD_CLIENT_CERT_AUTH
              value: "true"
            - name: ETCD_TRUSTED_CA_FILE
              value: /etc/muster/client/ca.crt
            - name: ETCD_PEER_CERT_FILE
              value: /etc/muster/peer/tls.crt
            - name: ETCD_PEER_KEY_FILE
              value: /etc/muster/peer/tls.key
            # A wildcard matches a pod's address only by reverse DNS, which lags after a restart and fails behind a sidecar.
            - name: ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION
              value: "true"
            - name: ETCD_PEER_TRUSTED_CA_FILE
              value: /etc/muster/peer/ca.crt
            - name: ETCD_PEER_CLIENT_CERT_AUTH
              value: "true"
            # For `musterd ctl` in the pod, and for the member itself when it asks the others to take it.
            - name: MUSTER_ENDPOINTS
              value: https://muster.muster.svc.cluster.local:2379
            - name: MUSTER_CACERT
              value: /etc/muster/client/ca.crt
            - name: MUSTER_CERT
              value: /etc/muster/client/tls.crt
            - name: MUSTER_KEY
              value: /etc/muster/client/tls.key
          ports:
            - name: client
              containerPort: 2379
            - name: peer
              containerPort: 2380
            - name: metrics
              containerPort: 2381
          lifecycle:
            # Does nothing unless the StatefulSet is being scaled down.
            preStop:
              exec:
                command: [musterd, container, leave]
          startupProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 2
            failureThreshold: 90
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 10
            failureThreshold: 8
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
          resources:
            requests:
              cpu: 250m
              memory: 512Mi
          volumeMounts:
            - name: data
              mountPath: /var/lib/muster
            - name: client-secret
              mountPath: /etc/muster/client
              readOnly: true
            - name: peer-secret
              mountPath: /etc/muster/peer
              readOnly: true
            - name: secrets-key-secret
              mountPath: /etc/muster/secrets-key
              readOnly: true
      volumes:
        - name: client-secret
          secret:
            secretName: muster-client-tls
            defaultMode: 0440
        - name: peer-secret
          secret:
            secretName: muster-peer-tls
            defaultMode: 0440
        - name: secrets-key-secret
          secret:
            secretName: muster-secrets-key
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 10Gi
