{{- $dns := .Values.adapters.dns }}
{{- range $role, $runs := dict "muster" (not .Values.gateway.cluster.endpoints) "muster.gateway" .Values.gateway.enabled }}
{{- if and $dns.enabled $runs }}
---
# An upgrade merges a Service's ports by their numbers, and would lose one of these two. So another port gets a new Service.
apiVersion: v1
kind: Service
metadata:
  name: {{ include (print $role ".fullname") $ | trunc 53 }}-dns{{ if ne (int $dns.port) 8600 }}-{{ $dns.port }}{{ end }}
  {{- include "muster.metadata" $ | nindent 2 }}
spec:
  selector:
    {{- include (print $role ".selectorLabels") $ | nindent 4 }}
  ports:
    - { name: dns, port: {{ $dns.port }}, protocol: UDP }
    - { name: dns-tcp, port: {{ $dns.port }}, protocol: TCP }
{{- end }}
{{- end }}
