{{- $ingress := .Values.ingress }}
{{- if $ingress.enabled }}
{{- $host := required "ingress.enabled needs ingress.hostname, such as muster.example.com" $ingress.hostname }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "muster.fullname" . }}
  {{- merge (dict) (pick $ingress "annotations") (include "muster.metadata" . | fromYaml) | toYaml | nindent 2 }}
spec:
  {{- with $ingress.ingressClassName }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with $ingress.existingSecret }}
  tls:
    - { hosts: [{{ quote $host }}], secretName: {{ . }} }
  {{- end }}
  rules:
    - host: {{ quote $host }}
      http:
        paths:
          # The console at /ui calls the API beside it.
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ (include "muster.server" . | fromYaml).name }}
                port: { name: client }
{{- end }}
