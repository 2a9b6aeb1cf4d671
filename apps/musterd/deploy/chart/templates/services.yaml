{{- if not .Values.gateway.cluster.endpoints -}}
# Gives every member a name, before it is ready too: members find each other by it.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "muster.fullname" . }}-headless
  {{- include "muster.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "muster.selectorLabels" . | nindent 4 }}
  ports:
    - name: client
      port: 2379
    - name: peer
      port: 2380
    - name: metrics
      port: 2381
    {{- with include "muster.adapterPorts" (dict "adapters" (omit .Values.adapters "dns") "field" "port") }}{{ trim . | nindent 4 }}{{ end }}
---
# Where clients connect.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "muster.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "muster.labels" . | nindent 4 }}
  {{- with merge (dict) .Values.service.annotations .Values.commonAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.clusterIP }}
  clusterIP: {{ . }}
  {{- end }}
  {{- with .Values.service.loadBalancerIP }}
  loadBalancerIP: {{ . }}
  {{- end }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if ne .Values.service.type "ClusterIP" }}
  externalTrafficPolicy: {{ .Values.service.externalTrafficPolicy }}
  {{- end }}
  selector:
    {{- include "muster.selectorLabels" . | nindent 4 }}
  ports:
    - name: client
      port: {{ .Values.service.ports.client }}
      targetPort: client
      {{- with .Values.service.nodePorts.client }}
      nodePort: {{ . }}
      {{- end }}
    {{- with include "muster.adapterPorts" (dict "adapters" (omit .Values.adapters "dns") "field" "port") }}{{ trim . | nindent 4 }}{{ end }}
{{- end }}
