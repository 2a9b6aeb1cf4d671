{{- $sync := .Values.sync }}
{{- if $sync.kubernetes.enabled }}
{{- $name := printf "%s-sync-%s" (include "muster.fullname" .) $sync.kubernetes.name }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  {{- include "muster.metadata" . | nindent 2 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  {{- include "muster.metadata" . | nindent 2 }}
spec:
  replicas: {{ $sync.replicaCount }}
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {{ $name }}
    spec:
      serviceAccountName: {{ $name }}
      {{- include "muster.pod" . | nindent 6 }}
      containers:
        - name: sync
          {{- include "muster.container" . | nindent 10 }}
          command: [musterd]
          args:
            - sync
            - kubernetes
            - --name={{ $sync.kubernetes.name }}
            - --namespace={{ $sync.namespace }}
            {{- if $sync.kubernetes.all }}
            - --all
            {{- end }}
            {{- range $sync.kubernetes.namespaces }}
            - --kube-namespace={{ . }}
            {{- end }}
          env:
            - name: MUSTER_ENDPOINTS
              value: {{ include "muster.gateway.endpoints" . | quote }}
{{- end }}
