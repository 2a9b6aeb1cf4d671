{{- $sync := .Values.sync }}
{{- $server := include "muster.server" . | fromYaml }}
{{- range $origin, $importer := include "muster.importers" . | fromYaml }}
{{- $name := printf "%s-sync-%s" (include "muster.fullname" $) $origin }}
{{- $app := printf "%s-sync" (default $.Chart.Name $.Values.nameOverride | trunc 58) }}
{{- $labels := dict "app.kubernetes.io/name" $app "app.kubernetes.io/instance" $.Release.Name "app.kubernetes.io/component" $origin }}
{{- if and $server.tls.enableAuthentication (not $sync.tls.existingSecret) }}
{{- fail "the registry requires a client certificate: give the importers their own with sync.tls.existingSecret" }}
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  {{- include "muster.metadata" $ | nindent 2 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  {{- include "muster.metadata" $ | nindent 2 }}
spec:
  replicas: {{ $sync.replicaCount }}
  selector:
    matchLabels: {{ toJson $labels }}
  template:
    metadata:
      labels: {{ merge (dict) $labels $.Values.commonLabels | toJson }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: {{ not $importer.from }}
      {{- include "muster.pod" $ | nindent 6 }}
      {{- pick $sync "nodeSelector" "tolerations" | toYaml | nindent 6 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ toJson $labels }}
      containers:
        - name: sync
          {{- include "muster.container" $ | nindent 10 }}
          command: [musterd]
          args:
            - sync
            {{- if $importer.from }}
            - cluster
            - --from={{ join "," $importer.from }}
            {{- else }}
            - kubernetes
            {{- end }}
            - --name={{ $origin }}
            - --namespace={{ $sync.namespace }}
            {{- if $importer.all }}
            - --all
            {{- end }}
            {{- range $importer.namespaces }}
            - --kube-namespace={{ . }}
            {{- end }}
            {{- if and $importer.from (not (has "*" $importer.services)) }}
            {{- range $importer.services }}
            - --service={{ . }}
            {{- end }}
            {{- end }}
            {{- with $importer.via }}
            - --via={{ . }}
            {{- end }}
            {{- range $importer.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: MUSTER_ENDPOINTS
              value: {{ empty $.Values.gateway.cluster.endpoints | ternary (include "muster.gateway.endpoints" $) $server.url | quote }}
            {{- if $.Values.auth.rbac.create }}
            - { name: MUSTER_TOKEN_FILE, value: /etc/muster/registry/token }
            {{- if eq $server.scheme "http" }}
            - { name: MUSTER_ALLOW_CLEARTEXT_PASSWORD, value: "true" }
            {{- end }}
            {{- end }}
            {{- if eq $server.scheme "https" }}
            - { name: MUSTER_CACERT, value: /etc/muster/registry/ca.crt }
            {{- end }}
            {{- if $sync.tls.existingSecret }}
            - { name: MUSTER_CERT, value: /etc/muster/registry/tls.crt }
            - { name: MUSTER_KEY, value: /etc/muster/registry/tls.key }
            {{- end }}
            {{- with $sync.extraEnvVars }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          resources:
            {{- toYaml $sync.resources | nindent 12 }}
          volumeMounts:
            - { name: registry, mountPath: /etc/muster/registry, readOnly: true }
            {{- if $importer.existingSecret }}
            - { name: source, mountPath: /etc/muster/source, readOnly: true }
            {{- end }}
      volumes:
        - name: registry
          projected:
            sources:
              - serviceAccountToken: { audience: {{ quote $.Values.access.kubernetes.audience }}, path: token }
              {{- if eq $server.scheme "https" }}
              # The servers' key stays out of this pod.
              - secret:
                  name: {{ $server.tls.existingSecret }}
                  items: [{ key: {{ default "ca.crt" $server.tls.caFilename }}, path: ca.crt }]
              {{- end }}
              {{- with $sync.tls.existingSecret }}
              - secret:
                  name: {{ . }}
                  items: [{ key: tls.crt, path: tls.crt }, { key: tls.key, path: tls.key }]
              {{- end }}
        {{- with $importer.existingSecret }}
        - name: source
          secret: { secretName: {{ . }} }
        {{- end }}
{{- end }}
