{{- if not .Values.auth.existingSecretsKey }}
{{- $name := include "muster.secretsKey" . }}
{{- $known := dig "data" "keys" "" (lookup "v1" "Secret" .Release.Namespace $name) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- $metadata := include "muster.metadata" . | fromYaml }}
  {{- /* The volumes and the backups outlast the release, and so must their key. */}}
  {{- $kept := dict "annotations" (dict "helm.sh/resource-policy" "keep") }}
  {{- merge $kept $metadata | toYaml | nindent 2 }}
# A tool that cannot read this secret makes a new key each time. It must fail, and never replace this one.
immutable: true
data:
  keys: {{ $known | default (randBytes 64 | sha256sum | b64enc) }}
{{- end }}
