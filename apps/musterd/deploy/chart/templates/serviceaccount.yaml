{{- if and .Values.serviceAccount.create (not .Values.gateway.cluster.endpoints) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "muster.serviceAccount" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "muster.labels" . | nindent 4 }}
  {{- with merge (dict) .Values.serviceAccount.annotations .Values.commonAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
---
# Lets a pod read the desired number of replicas.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "muster.fullname" . }}
  {{- include "muster.metadata" . | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ include "muster.fullname" . }}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "muster.fullname" . }}
  {{- include "muster.metadata" . | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "muster.fullname" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "muster.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}
