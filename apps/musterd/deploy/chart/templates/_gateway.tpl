{{- define "muster.gateway.fullname" -}}
{{- include "muster.fullname" . }}-gateway
{{- end -}}

{{/* The name differs from the members', or their services would select the gateways too. */}}
{{- define "muster.gateway.selectorLabels" -}}
app.kubernetes.io/name: {{ default .Chart.Name .Values.nameOverride | trunc 55 }}-gateway
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "muster.gateway.scheme" -}}
{{- if .Values.gateway.tls.existingSecret }}https{{ else }}http{{ end -}}
{{- end -}}

{{/* A gateway gets each member's own name, so that it can leave one that is cut off. */}}
{{- define "muster.gateway.endpoints" -}}
{{- $members := list -}}
{{- range $i := until (int .Values.replicaCount) -}}
{{- $url := printf "%s://%s-%d.%s:2379" (include "muster.clientScheme" $) (include "muster.fullname" $) $i (include "muster.domain" $) -}}
{{- $members = append $members $url -}}
{{- end -}}
{{- default $members .Values.gateway.cluster.endpoints | join "," -}}
{{- end -}}

{{- define "muster.gateway.hosts" -}}
{{- $name := include "muster.gateway.fullname" . -}}
{{- $long := printf "%s.%s" $name .Release.Namespace -}}
{{- $own := list "localhost" "127.0.0.1" "$(POD_IP)" $name $long (printf "%s.svc" $long) (printf "%s.svc.%s" $long .Values.clusterDomain) -}}
{{- if .Values.ingress.enabled }}{{ $own = append $own .Values.ingress.hostname }}{{ end -}}
{{- concat $own .Values.gateway.hostWhitelist | join "," -}}
{{- end -}}

{{/* Values that do not go together. */}}
{{- define "muster.gateway.check" -}}
{{- $gateway := .Values.gateway -}}
{{- $cluster := $gateway.cluster -}}
{{- if and $cluster.endpoints (not $gateway.enabled) -}}
{{- fail "gateway.cluster.endpoints replaces the chart's members with gateways, so it needs gateway.enabled" -}}
{{- end -}}
{{- range $name, $tls := dict "gateway.tls" $gateway.tls "gateway.cluster.tls" $cluster.tls -}}
{{- if and $tls.enableAuthentication (not $tls.existingSecret) -}}
{{- fail (printf "%s.enableAuthentication needs %s.existingSecret, with the certificates" $name $name) -}}
{{- end -}}
{{- end -}}
{{- if ne (empty $cluster.user) (empty $cluster.existingSecret) -}}
{{- fail "gateway.cluster.user and gateway.cluster.existingSecret, with its password, must be set together" -}}
{{- end -}}
{{- range include "muster.gateway.endpoints" . | splitList "," -}}
{{- if and $cluster.tls.existingSecret (not (hasPrefix "https://" .)) -}}
{{- fail (printf "gateway.cluster.tls has no effect on %s: use https in gateway.cluster.endpoints, or set auth.client.secureTransport" .) -}}
{{- end -}}
{{- end -}}
{{- if and $gateway.enabled (not $cluster.endpoints) .Values.auth.client.enableAuthentication (not $cluster.tls.enableAuthentication) -}}
{{- fail "the members require a client certificate: give the gateways their own with gateway.cluster.tls.existingSecret and enableAuthentication" -}}
{{- end -}}
{{- end -}}
