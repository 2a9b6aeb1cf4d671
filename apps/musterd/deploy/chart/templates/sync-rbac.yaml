{{- $kubernetes := .Values.sync.kubernetes }}
{{- if $kubernetes.enabled }}
{{- $account := printf "%s-sync-%s" (include "muster.fullname" .) $kubernetes.name }}
{{- /* These objects lie outside the release's namespace, where another release may have the same name. */}}
{{- $name := printf "%s:%s" .Release.Namespace $account }}
{{- if not $kubernetes.namespaces }}
{{- fail "sync.kubernetes.enabled needs sync.kubernetes.namespaces: list those whose Services may register instances" }}
{{- else if and $kubernetes.services (not .Values.auth.rbac.create) }}
{{- fail "sync.kubernetes.services needs auth.rbac.create, because the importer's permissions enforce it" }}
{{- end }}
{{- range $namespace := $kubernetes.namespaces }}
{{- $metadata := merge (dict "name" $name "namespace" $namespace) (include "muster.metadata" $ | fromYaml) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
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
kind: RoleBinding
metadata:
  {{- toYaml $metadata | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
