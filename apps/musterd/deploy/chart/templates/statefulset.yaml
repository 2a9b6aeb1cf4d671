{{- if not .Values.gateway.cluster.endpoints -}}
{{- include "muster.check" . -}}
{{- $global := default dict .Values.global -}}
{{- $auth := .Values.auth -}}
{{- $backupClaim := and .Values.backup.enabled .Values.backup.existingClaim -}}
{{- $secrets := dict "client" (ternary $auth.client.existingSecret "" $auth.client.secureTransport) "peer" (include "muster.peerSecret" .) "token" (include "muster.tokenSecret" .) "secrets-key" (include "muster.secretsKey" .) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "muster.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "muster.labels" . | nindent 4 }}
  annotations:
    muster-founders: {{ include "muster.founders" . | quote }}
    {{- with .Values.commonAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  serviceName: {{ include "muster.fullname" . }}-headless
  replicas: {{ .Values.replicaCount }}
  # The pods of a new cluster must start together: none is ready until all of them run.
  podManagementPolicy: Parallel
  updateStrategy:
    {{- toYaml .Values.updateStrategy | nindent 4 }}
  selector:
    matchLabels:
      {{- include "muster.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "muster.selectorLabels" . | nindent 8 }}
        {{- with merge (dict) .Values.podLabels .Values.commonLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with merge (dict) .Values.podAnnotations (ternary .Values.metrics.podAnnotations dict .Values.metrics.enabled) }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "muster.serviceAccount" . }}
      automountServiceAccountToken: {{ .Values.serviceAccount.automountServiceAccountToken }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- include "muster.pod" . | nindent 6 }}
      {{- if .Values.affinity }}
      affinity:
        {{- toYaml .Values.affinity | nindent 8 }}
      {{- else if .Values.podAntiAffinityPreset }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.podAntiAffinityPreset "hard" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "muster.selectorLabels" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 1
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "muster.selectorLabels" . | nindent 20 }}
          {{- end }}
      {{- end }}
      {{- range $name := list "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" }}
      {{- with index $.Values $name }}
      {{ $name }}:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      containers:
        - name: muster
          {{- include "muster.container" . | nindent 10 }}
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
              value: {{ include "muster.clientScheme" . }}://0.0.0.0:2379
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: {{ include "muster.clientScheme" . }}://$(ETCD_NAME).{{ include "muster.domain" . }}:2379
            {{- if or .Values.hostWhitelist (not (or $auth.rbac.create $auth.client.secureTransport)) }}
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            # Keeps out web pages that point their own name at a member (DNS rebinding), as through kubectl port-forward.
            - name: ETCD_HOST_WHITELIST
              value: {{ include "muster.hosts" . | quote }}
            {{- end }}
            - name: ETCD_LISTEN_PEER_URLS
              value: {{ include "muster.peerScheme" . }}://0.0.0.0:2380
            - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
              value: {{ include "muster.peerScheme" . }}://$(ETCD_NAME).{{ include "muster.domain" . }}:2380
            - name: ETCD_INITIAL_CLUSTER
              value: {{ include "muster.initialCluster" . }}
            - name: ETCD_INITIAL_CLUSTER_TOKEN
              value: {{ .Values.initialClusterToken | quote }}
            {{- with .Values.initialClusterState }}
            - name: ETCD_INITIAL_CLUSTER_STATE
              value: {{ . }}
            {{- end }}
            - name: ETCD_LISTEN_METRICS_URLS
              value: http://0.0.0.0:2381
            {{- if or .Values.autoCompactionRetention (eq (toString .Values.autoCompactionRetention) "0") }}
            - name: ETCD_AUTO_COMPACTION_MODE
              value: {{ default "periodic" .Values.autoCompactionMode }}
            - name: ETCD_AUTO_COMPACTION_RETENTION
              value: {{ .Values.autoCompactionRetention | quote }}
            {{- end }}
            {{- if $secrets.token }}
            - name: MUSTER_TOKEN_SECRET_FILE
              value: /etc/muster/token/secret
            {{- end }}
            - name: MUSTER_SECRETS_KEY_FILE
              value: /etc/muster/secrets-key/keys
            - name: ETCD_LOG_LEVEL
              value: {{ .Values.logLevel }}
            {{- if $auth.client.secureTransport }}
            - name: ETCD_CERT_FILE
              value: /etc/muster/client/{{ $auth.client.certFilename }}
            - name: ETCD_KEY_FILE
              value: /etc/muster/client/{{ $auth.client.certKeyFilename }}
            {{- if $auth.client.enableAuthentication }}
            - name: ETCD_CLIENT_CERT_AUTH
              value: "true"
            - name: ETCD_TRUSTED_CA_FILE
              value: /etc/muster/client/{{ default "ca.crt" $auth.client.caFilename }}
            {{- end }}
            {{- end }}
            {{- if and $auth.peer.secureTransport $auth.peer.useAutoTLS }}
            - name: ETCD_PEER_AUTO_TLS
              value: "true"
            {{- else if $auth.peer.secureTransport }}
            - name: ETCD_PEER_CERT_FILE
              value: /etc/muster/peer/{{ $auth.peer.certFilename }}
            - name: ETCD_PEER_KEY_FILE
              value: /etc/muster/peer/{{ $auth.peer.certKeyFilename }}
            # A wildcard matches a pod's address only by reverse DNS, which lags after a restart and fails behind a sidecar.
            - name: ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION
              value: "true"
            - name: ETCD_PEER_TRUSTED_CA_FILE
              value: /etc/muster/peer/{{ default "ca.crt" $auth.peer.caFilename }}
            - name: ETCD_PEER_CLIENT_CERT_AUTH
              value: "true"
            {{- end }}
            # For `musterd ctl` in the pod, and for the member itself when it asks the others to take it.
            {{- include "muster.ctlEnv" . | nindent 12 }}
            {{- if $auth.rbac.create }}
            - name: ETCD_ROOT_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: {{ include "muster.passwordSecret" . }}
                  key: {{ include "muster.passwordKey" . }}
            {{- if not $auth.rbac.allowNoneAuthentication }}
            - name: ALLOW_NONE_AUTHENTICATION
              value: "no"
            {{- end }}
            - name: MUSTER_USER
              value: root
            - name: MUSTER_PASSWORD
              value: $(ETCD_ROOT_PASSWORD)
            {{- if or .Values.access.serviceAccounts (include "muster.importers" . | fromYaml) }}
            {{- if not .Values.serviceAccount.automountServiceAccountToken }}
            {{- fail "the members need serviceAccount.automountServiceAccountToken to check the logins of service accounts" }}
            {{- end }}
            # The API server shows its keys only to service accounts.
            - name: MUSTER_ISSUER_TOKEN_FILE
              value: {{ .Values.access.kubernetes.url }}=/var/run/secrets/kubernetes.io/serviceaccount/token
            {{- end }}
            {{- end }}
            {{- with include "muster.adapterEnv" (dict "adapters" .Values.adapters "prefix" "MUSTER" "scheme" (include "muster.clientScheme" .) "hasUsers" true) }}{{ trim . | nindent 12 }}{{ end }}
            {{- if .Values.backup.enabled }}
            - name: MUSTER_BACKUP_DIR
              value: {{ if $backupClaim }}/var/backups/muster/$(ETCD_NAME){{ else }}/var/lib/muster/backups{{ end }}
            - name: MUSTER_BACKUP_INTERVAL
              value: {{ .Values.backup.interval | quote }}
            - name: MUSTER_BACKUP_RETENTION
              value: {{ .Values.backup.retention | quote }}
            {{- end }}
            {{- with .Values.extraEnvVars }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- if or .Values.extraEnvVarsCM .Values.extraEnvVarsSecret }}
          envFrom:
            {{- with .Values.extraEnvVarsCM }}
            - configMapRef:
                name: {{ . }}
            {{- end }}
            {{- with .Values.extraEnvVarsSecret }}
            - secretRef:
                name: {{ . }}
            {{- end }}
          {{- end }}
          ports:
            - name: client
              containerPort: 2379
            - name: peer
              containerPort: 2380
            - name: metrics
              containerPort: 2381
            {{- with include "muster.adapterPorts" (dict "adapters" .Values.adapters "field" "containerPort") }}{{ trim . | nindent 12 }}{{ end }}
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
          {{- with .Values.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/muster
            {{- if $backupClaim }}
            - name: backups
              mountPath: /var/backups/muster
            {{- end }}
            {{- range $name, $secret := $secrets }}
            {{- if $secret }}
            - name: {{ $name }}-secret
              mountPath: /etc/muster/{{ $name }}
              readOnly: true
            {{- end }}
            {{- end }}
      volumes:
        {{- with $backupClaim }}
        - name: backups
          persistentVolumeClaim:
            claimName: {{ . }}
        {{- end }}
        {{- range $name, $secret := $secrets }}
        {{- if $secret }}
        - name: {{ $name }}-secret
          secret:
            secretName: {{ $secret }}
            defaultMode: 0440
        {{- end }}
        {{- end }}
        {{- if not .Values.persistence.enabled }}
        - name: data
          emptyDir: {}
        {{- end }}
  {{- if .Values.persistence.enabled }}
  {{- if .Values.persistentVolumeClaimRetentionPolicy.enabled }}
  persistentVolumeClaimRetentionPolicy:
    {{- omit .Values.persistentVolumeClaimRetentionPolicy "enabled" | toYaml | nindent 4 }}
  {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        {{- with .Values.persistence.labels }}
        labels:
          {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- with .Values.persistence.annotations }}
        annotations:
          {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes:
          {{- toYaml .Values.persistence.accessModes | nindent 10 }}
        {{- with coalesce .Values.persistence.storageClass $global.defaultStorageClass $global.storageClass }}
        storageClassName: {{ ternary "" . (eq . "-") | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
  {{- end }}
{{- end }}
