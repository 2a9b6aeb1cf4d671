{{/* What is appended to it still has to fit into a label. */}}
{{- define "muster.fullname" -}}
{{- $name := default .Chart.Name .Values.nameOverride -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 50 | trimSuffix "-" -}}
{{- else if contains $name .Release.Name -}}
{{- .Release.Name | trunc 50 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 50 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{- define "muster.selectorLabels" -}}
app.kubernetes.io/name: {{ default .Chart.Name .Values.nameOverride }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "muster.labels" -}}
{{ include "muster.selectorLabels" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* What every object has besides its name. */}}
{{- define "muster.metadata" -}}
namespace: {{ .Release.Namespace }}
labels:
  {{- include "muster.labels" . | nindent 2 }}
{{- with .Values.commonAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "muster.image" -}}
{{- $global := default dict .Values.global -}}
{{- with default .Values.image.registry $global.imageRegistry }}{{ . }}/{{ end -}}
{{- .Values.image.repository -}}
{{- if .Values.image.digest }}@{{ .Values.image.digest }}{{ else }}:{{ default .Chart.AppVersion .Values.image.tag }}{{ end -}}
{{- end -}}

{{/* What all pods of the chart have. Service links would add variables such as MUSTER_PORT. */}}
{{- define "muster.pod" -}}
{{- $global := default dict .Values.global -}}
enableServiceLinks: false
{{- with concat (default list $global.imagePullSecrets) .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ if kindIs "map" . }}{{ .name }}{{ else }}{{ . }}{{ end }}
  {{- end }}
{{- end }}
{{- if .Values.podSecurityContext.enabled }}
securityContext:
  {{- omit .Values.podSecurityContext "enabled" | toYaml | nindent 2 }}
{{- end }}
{{- end -}}

{{/* What all containers of the chart have. */}}
{{- define "muster.container" -}}
image: {{ include "muster.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- if .Values.containerSecurityContext.enabled }}
securityContext:
  {{- omit .Values.containerSecurityContext "enabled" | toYaml | nindent 2 }}
{{- end }}
{{- end -}}

{{/* Where the members find each other, whether they are ready or not. */}}
{{- define "muster.domain" -}}
{{- printf "%s-headless.%s.svc.%s" (include "muster.fullname" .) .Release.Namespace .Values.clusterDomain -}}
{{- end -}}

{{- define "muster.clientScheme" -}}
{{- ternary "https" "http" .Values.auth.client.secureTransport -}}
{{- end -}}

{{- define "muster.peerScheme" -}}
{{- ternary "https" "http" .Values.auth.peer.secureTransport -}}
{{- end -}}

{{/*
How many pods began the cluster: the first replicaCount. Later ones join it by themselves, so that this stays as it was,
and with it the pods that run.
*/}}
{{- define "muster.founders" -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "muster.fullname" .) -}}
{{- dig "metadata" "annotations" "muster-founders" (toString .Values.replicaCount) $set -}}
{{- end -}}

{{- define "muster.initialCluster" -}}
{{- $members := list -}}
{{- range $i := until (int (include "muster.founders" .)) -}}
{{- $name := printf "%s-%d" (include "muster.fullname" $) $i -}}
{{- $url := printf "%s://%s.%s:2380" (include "muster.peerScheme" $) $name (include "muster.domain" $) -}}
{{- $members = append $members (printf "%s=%s" $name $url) -}}
{{- end -}}
{{- join "," $members -}}
{{- end -}}

{{/* The names by which a pod is called. Probes and Prometheus use its address. */}}
{{- define "muster.hosts" -}}
{{- $hosts := list "localhost" "127.0.0.1" "$(POD_IP)" -}}
{{- $service := include "muster.fullname" . -}}
{{- range $name := list $service (printf "%s-headless" $service) (printf "$(ETCD_NAME).%s-headless" $service) -}}
{{- $long := printf "%s.%s" $name $.Release.Namespace -}}
{{- $hosts = concat $hosts (list $name $long (printf "%s.svc" $long) (printf "%s.svc.%s" $long $.Values.clusterDomain)) -}}
{{- end -}}
{{- if .Values.ingress.enabled }}{{ $hosts = append $hosts .Values.ingress.hostname }}{{ end -}}
{{- concat $hosts .Values.hostWhitelist | join "," -}}
{{- end -}}

{{/* How `musterd ctl` reaches the members, in a pod that has their certificate. */}}
{{- define "muster.ctlEnv" -}}
{{- $auth := .Values.auth -}}
- name: MUSTER_ENDPOINTS
  value: {{ (include "muster.server" . | fromYaml).url }}
{{- if $auth.client.secureTransport }}
- name: MUSTER_CACERT
  value: /etc/muster/client/{{ default "ca.crt" $auth.client.caFilename }}
{{- if $auth.client.enableAuthentication }}
- name: MUSTER_CERT
  value: /etc/muster/client/{{ $auth.client.certFilename }}
- name: MUSTER_KEY
  value: /etc/muster/client/{{ $auth.client.certKeyFilename }}
{{- end }}
{{- else if $auth.rbac.create }}
- { name: MUSTER_ALLOW_CLEARTEXT_PASSWORD, value: "true" }
{{- end }}
{{- end -}}

{{- define "muster.passwordSecret" -}}
{{- default (include "muster.fullname" .) .Values.auth.rbac.existingSecret -}}
{{- end -}}

{{/* The secret with the peers' certificate, or nothing if peers are not verified. */}}
{{- define "muster.peerSecret" -}}
{{- if and .Values.auth.peer.secureTransport (not .Values.auth.peer.useAutoTLS) -}}
{{- default (printf "%s-peer-tls" (include "muster.fullname" .)) .Values.auth.peer.existingSecret -}}
{{- end -}}
{{- end -}}

{{- define "muster.passwordKey" -}}
{{- default "etcd-root-password" .Values.auth.rbac.existingSecretPasswordKey -}}
{{- end -}}

{{- define "muster.serviceAccount" -}}
{{- if .Values.serviceAccount.create -}}
{{- default (include "muster.fullname" .) .Values.serviceAccount.name -}}
{{- else -}}
{{- default "default" .Values.serviceAccount.name -}}
{{- end -}}
{{- end -}}

{{/* Values that do not go together. */}}
{{- define "muster.check" -}}
{{- $auth := .Values.auth -}}
{{- if and (not $auth.rbac.create) (not $auth.rbac.allowNoneAuthentication) -}}
{{- fail "auth.rbac.create is false, and auth.rbac.allowNoneAuthentication as well: one of them has to be true" -}}
{{- end -}}
{{- if and $auth.client.secureTransport (not $auth.client.existingSecret) -}}
{{- fail "auth.client.secureTransport needs auth.client.existingSecret, with the certificates" -}}
{{- end -}}
{{- range $name, $port := pick $auth "client" "peer" -}}
{{- if and $port.enableAuthentication (or (not $port.secureTransport) $port.useAutoTLS) -}}
{{- fail (printf "auth.%s.enableAuthentication needs auth.%s.secureTransport, without useAutoTLS" $name $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The name of the secret with the keys that encrypt secrets. */}}
{{- define "muster.secretsKey" -}}
{{- default (printf "%s-secrets-key" (include "muster.fullname" .)) .Values.auth.existingSecretsKey -}}
{{- end }}

{{/* The name of the secret that signs scoped tokens. Empty for members without users. */}}
{{- define "muster.tokenSecret" -}}
{{- if or .Values.auth.existingTokenSecret .Values.auth.rbac.create .Values.gateway.cluster.endpoints -}}
{{- default (printf "%s-token" (include "muster.fullname" .)) .Values.auth.existingTokenSecret -}}
{{- end -}}
{{- end }}
