{{- if and .Values.auth.rbac.create (not .Values.auth.rbac.existingSecret) (not .Values.gateway.cluster.endpoints) }}
{{- $name := include "muster.fullname" . }}
{{- $key := include "muster.passwordKey" . }}
{{- $known := dig "data" $key "" (lookup "v1" "Secret" .Release.Namespace $name) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- include "muster.metadata" . | nindent 2 }}
data:
  {{ $key }}: {{ .Values.auth.rbac.rootPassword | b64enc | default $known | default (randAlphaNum 20 | b64enc) }}
{{- end }}
