{{- define "muster.access.pod" -}}
{{- $client := .Values.auth.client -}}
{{- with .Values.commonLabels }}
metadata:
  labels:
    {{- toYaml . | nindent 4 }}
{{- end }}
spec:
  restartPolicy: OnFailure
  automountServiceAccountToken: false
  {{- include "muster.pod" . | nindent 2 }}
  {{- pick .Values "nodeSelector" "tolerations" | toYaml | nindent 2 }}
  containers:
    - name: access
      {{- include "muster.container" . | nindent 6 }}
      command: [musterd]
      # It waits for the members, because Kubernetes pauses ever longer between restarts.
      args: [ctl, access, apply, /etc/muster/access/access.yaml, --dial-timeout=2m, --command-timeout=2m{{ if .Values.access.replaceAll }}, --replace-all{{ end }}]
      env:
        {{- include "muster.ctlEnv" . | nindent 8 }}
        - name: MUSTER_USER
          value: root
        - name: MUSTER_PASSWORD
          valueFrom:
            secretKeyRef:
              name: {{ include "muster.passwordSecret" . }}
              key: {{ include "muster.passwordKey" . }}
      resources:
        {{- toYaml .Values.sync.resources | nindent 8 }}
      volumeMounts:
        - { name: access, mountPath: /etc/muster/access, readOnly: true }
        {{- if $client.secureTransport }}
        - { name: client-tls, mountPath: /etc/muster/client, readOnly: true }
        {{- end }}
  volumes:
    - name: access
      projected:
        sources:
          - configMap: { name: {{ include "muster.fullname" . }}-access }
          - configMap: { name: kube-root-ca.crt, items: [{ key: ca.crt, path: kubernetes-ca.pem }] }
    {{- if $client.secureTransport }}
    - name: client-tls
      secret: { secretName: {{ $client.existingSecret }}, defaultMode: 0440 }
    {{- end }}
{{- end -}}

{{- include "muster.registry.check" . }}
{{- $file := include "muster.accessFile" . }}
{{- if and $file .Values.auth.rbac.create (not .Values.gateway.cluster.endpoints) }}
{{- $pod := include "muster.access.pod" . | trim }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "muster.fullname" . }}-access
  {{- include "muster.metadata" . | nindent 2 }}
data:
  access.yaml: |
    {{- $file | nindent 4 }}
---
# This is no hook: with --wait, Helm runs those only after all pods are ready, and some pods need their logins for that.
apiVersion: batch/v1
kind: Job
metadata:
  # A Job runs once and cannot be changed, so each revision has its own.
  name: {{ include "muster.fullname" . | trunc 47 }}-access-{{ print .Release.Revision $file $pod | sha256sum | trunc 8 }}
  {{- include "muster.metadata" . | nindent 2 }}
spec:
  backoffLimit: 20
  template:
    {{- $pod | nindent 4 }}
{{- end }}
