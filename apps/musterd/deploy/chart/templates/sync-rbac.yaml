{{- $kubernetes := .Values.sync.kubernetes }}
{{- if $kubernetes.enabled }}
{{- $account := printf "%s-sync-%s" (include "muster.fullname" .) $kubernetes.name }}
{{- /* These objects lie outside the release's namespace, where another release may have the same name. */}}
{{- $name := printf "%s:%s" .Release.Namespace $account }}
{{- range $namespace := default (list "") $kubernetes.namespaces }}
{{- $kind := ternary "ClusterRole" "Role" (empty $namespace) }}
{{- $metadata := merge (dict "name" $name) (omit (include "muster.metadata" $ | fromYaml) "namespace") }}
{{- with $namespace }}{{ $_ := set $metadata "namespace" . }}{{ end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  {{- toYaml $metadata | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [services, pods]
    verbs: [list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  {{- toYaml $metadata | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
