{{- $name := include "muster.tokenSecret" . }}
{{- if and $name (not .Values.auth.existingTokenSecret) }}
{{- $known := dig "data" "secret" "" (lookup "v1" "Secret" .Release.Namespace $name) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- include "muster.metadata" . | nindent 2 }}
data:
  secret: {{ $known | default (randAlphaNum 48 | b64enc) }}
{{- end }}
