{{- if and .Values.networkPolicy.enabled (not .Values.gateway.cluster.endpoints) }}
# Only members reach the peer port. Not every network plugin enforces this; the peers' certificates hold on all of them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "muster.fullname" . }}
  {{- include "muster.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "muster.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "muster.selectorLabels" . | nindent 14 }}
      ports:
        - port: 2380
    # Every other port: clients, metrics, and wherever DNS, xDS or a sidecar listen.
    - ports:
        - port: 2379
        - port: 2381
        - { port: 1, endPort: 2378 }
        - { port: 2382, endPort: 65535 }
        - protocol: UDP
{{- end }}
