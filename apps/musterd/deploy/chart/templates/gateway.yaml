{{- include "muster.gateway.check" . -}}
{{- if .Values.gateway.enabled }}
{{- $gateway := .Values.gateway }}
{{- $name := include "muster.gateway.fullname" . }}
{{- $tls := $gateway.tls }}
{{- $cluster := $gateway.cluster }}
{{- $scheme := include "muster.gateway.scheme" . }}
{{- $trustsMembers := and (not $cluster.endpoints) (not $cluster.tls.existingSecret) .Values.auth.client.secureTransport }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  {{- include "muster.metadata" . | nindent 2 }}
spec:
  replicas: {{ $gateway.replicaCount }}
  selector:
    matchLabels:
      {{- include "muster.gateway.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "muster.gateway.selectorLabels" . | nindent 8 }}
        {{- with merge (dict) $gateway.podLabels .Values.commonLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with $gateway.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      {{- include "muster.pod" . | nindent 6 }}
      affinity:
        {{- if $gateway.affinity }}
        {{- toYaml $gateway.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 1
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "muster.gateway.selectorLabels" . | nindent 20 }}
        {{- end }}
      {{- range $field := list "nodeSelector" "tolerations" }}
      {{- with index $gateway $field }}
      {{ $field }}:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      containers:
        - name: gateway
          {{- include "muster.container" . | nindent 10 }}
          args: [gateway]
          env:
            - name: MUSTER_GATEWAY_ENDPOINTS
              value: {{ include "muster.gateway.endpoints" . | quote }}
            - name: MUSTER_GATEWAY_LISTEN_URLS
              value: {{ $scheme }}://0.0.0.0:2390
            # Other gateways and the members ask here about this one's callers. A fixed port can be named in a network policy.
            - name: MUSTER_GATEWAY_LISTEN_PEER_ADDRESS
              value: 0.0.0.0:2391
            # The service still sends new connections for a moment after the pod has been told to stop.
            - name: MUSTER_GATEWAY_SHUTDOWN_DELAY
              value: 5s
            {{- if $tls.existingSecret }}
            - name: MUSTER_GATEWAY_CERT_FILE
              value: /etc/muster/gateway/{{ $tls.certFilename }}
            - name: MUSTER_GATEWAY_KEY_FILE
              value: /etc/muster/gateway/{{ $tls.certKeyFilename }}
            {{- if $tls.enableAuthentication }}
            - name: MUSTER_GATEWAY_TRUSTED_CA_FILE
              value: /etc/muster/gateway/{{ $tls.caFilename }}
            {{- end }}
            {{- else }}
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            # Keeps out web pages that point their own name at a gateway (DNS rebinding).
            - name: MUSTER_GATEWAY_HOST_WHITELIST
              value: {{ include "muster.gateway.hosts" . | quote }}
            {{- end }}
            {{- if or $trustsMembers $cluster.tls.existingSecret }}
            - name: MUSTER_GATEWAY_CACERT
              value: /etc/muster/cluster/{{ $cluster.tls.caFilename }}
            {{- end }}
            {{- if $cluster.tls.enableAuthentication }}
            - name: MUSTER_GATEWAY_CERT
              value: /etc/muster/cluster/{{ $cluster.tls.certFilename }}
            - name: MUSTER_GATEWAY_KEY
              value: /etc/muster/cluster/{{ $cluster.tls.certKeyFilename }}
            {{- end }}
            - name: MUSTER_GATEWAY_SECRETS_KEY_FILE
              value: /etc/muster/secrets-key/keys
            {{- if $cluster.endpoints }}
            - name: MUSTER_GATEWAY_TOKEN_SECRET_FILE
              value: /etc/muster/token/secret
            {{- end }}
            {{- if or .Values.allowCleartext (not (or $cluster.endpoints .Values.auth.client.secureTransport)) }}
            - { name: MUSTER_GATEWAY_ALLOW_CLEARTEXT_PASSWORD, value: "true" }
            {{- end }}
            {{- if $cluster.user }}
            - name: MUSTER_GATEWAY_USER
              value: {{ $cluster.user | quote }}
            - name: MUSTER_GATEWAY_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: {{ $cluster.existingSecret }}
                  key: {{ $cluster.existingSecretPasswordKey }}
            {{- end }}
            {{- with include "muster.adapterEnv" (dict "adapters" .Values.adapters "prefix" "MUSTER_GATEWAY" "scheme" $scheme) }}{{ trim . | nindent 12 }}{{ end }}
            {{- with $gateway.extraEnvVars }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: client
              containerPort: 2390
            - name: peer
              containerPort: 2391
            {{- with include "muster.adapterPorts" (dict "adapters" .Values.adapters "field" "containerPort") }}{{ trim . | nindent 12 }}{{ end }}
          # Liveness does not depend on the cluster, whose outage no restart of a gateway would mend.
          livenessProbe:
            {{- if $tls.enableAuthentication }}
            tcpSocket:
              port: client
            {{- else }}
            httpGet:
              path: /version
              port: client
              scheme: {{ upper $scheme }}
            {{- end }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 8
          readinessProbe:
            {{- if $tls.enableAuthentication }}
            # The kubelet has no client certificate.
            exec:
              command: [musterd, container, ready, gateway]
            {{- else }}
            httpGet:
              path: /readyz
              port: client
              scheme: {{ upper $scheme }}
            {{- end }}
            periodSeconds: 5
            timeoutSeconds: 5
          {{- with $gateway.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
      {{- $secrets := dict }}
      {{- range $volume, $secret := dict "gateway" $tls.existingSecret "cluster" $cluster.tls.existingSecret "token" (and $cluster.endpoints (include "muster.tokenSecret" .)) "secrets-key" (include "muster.secretsKey" .) }}
      {{- if $secret }}{{ $_ := set $secrets $volume (dict "secretName" $secret) }}{{ end }}
      {{- end }}
      {{- if $trustsMembers }}
      {{- /* The members' key stays out of the gateways' pods. */}}
      {{- $authority := dict "key" (default "ca.crt" .Values.auth.client.caFilename) "path" $cluster.tls.caFilename }}
      {{- $_ := set $secrets "cluster" (dict "secretName" .Values.auth.client.existingSecret "items" (list $authority)) }}
      {{- end }}
          volumeMounts:
            {{- range $volume, $_ := $secrets }}
            - name: {{ $volume }}-secret
              mountPath: /etc/muster/{{ $volume }}
              readOnly: true
            {{- end }}
      volumes:
        {{- range $volume, $secret := $secrets }}
        - name: {{ $volume }}-secret
          secret:
            {{- toYaml $secret | nindent 12 }}
            defaultMode: 0440
        {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "muster.labels" . | nindent 4 }}
  {{- with merge (dict) $gateway.service.annotations .Values.commonAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $gateway.service.type }}
  selector:
    {{- include "muster.gateway.selectorLabels" . | nindent 4 }}
  ports:
    - name: client
      port: {{ $gateway.service.port }}
      targetPort: client
    {{- with include "muster.adapterPorts" (dict "adapters" (omit .Values.adapters "dns") "field" "port") }}{{ trim . | nindent 4 }}{{ end }}
{{- if .Values.pdb.create }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  {{- include "muster.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "muster.gateway.selectorLabels" . | nindent 6 }}
{{- end }}
{{- end }}
