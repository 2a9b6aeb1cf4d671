{{/* Where clients reach the release, as YAML: at the members, or at the gateways if it has no members. */}}
{{- define "muster.server" -}}
{{- $server := dict "name" (include "muster.fullname" .) "scheme" (include "muster.clientScheme" .) "port" .Values.service.ports.client "tls" .Values.auth.client -}}
{{- if .Values.gateway.cluster.endpoints -}}
{{- $server = dict "name" (include "muster.gateway.fullname" .) "scheme" (include "muster.gateway.scheme" .) "port" .Values.gateway.service.port "tls" .Values.gateway.tls -}}
{{- end -}}
{{- set $server "url" (printf "%s://%s.%s.svc.%s:%v" $server.scheme $server.name .Release.Namespace .Values.clusterDomain $server.port) | toYaml -}}
{{- end -}}

{{/* The ports of the adapters. Takes the adapters, and the field for the number: port or containerPort. */}}
{{- define "muster.adapterPorts" -}}
{{- range $name, $adapter := .adapters }}
{{- if $adapter.enabled }}
- { name: {{ $name }}, {{ $.field }}: {{ $adapter.port }}, protocol: {{ eq $name "dns" | ternary "UDP" "TCP" }} }
{{- end }}
{{- end }}
{{- end -}}

{{/* The variables of the adapters. Takes the adapters, the variables' prefix, the scheme, and hasUsers. */}}
{{- define "muster.adapterEnv" -}}
{{- range $name, $adapter := .adapters }}
{{- if $adapter.enabled }}
{{- if eq $name "dns" }}
- { name: {{ $.prefix }}_LISTEN_DNS, value: "0.0.0.0:{{ $adapter.port }}" }
{{- else }}
- { name: {{ $.prefix }}_LISTEN_{{ upper $name }}_URLS, value: "{{ $.scheme }}://0.0.0.0:{{ $adapter.port }}" }
{{- end }}
{{- if and $.hasUsers $adapter.calls }}
- { name: {{ $.prefix }}_{{ upper $name }}_USER, value: muster-{{ $name }} }
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The values of each importer by its name, as YAML. */}}
{{- define "muster.importers" -}}
{{- $importers := deepCopy .Values.sync.clusters -}}
{{- with .Values.sync.kubernetes -}}
{{- if and .enabled (hasKey $importers .name) -}}
{{- fail (printf "sync.clusters.%s has the name in sync.kubernetes.name: rename one of them" .name) -}}
{{- else if .enabled -}}
{{- $_ := set $importers .name . -}}
{{- end -}}
{{- end -}}
{{- toYaml $importers -}}
{{- end -}}

{{/* The access file: that of the values, with the chart's own users and the issuer of service accounts. Empty if there is nothing to apply. */}}
{{- define "muster.accessFile" -}}
{{- $access := deepCopy .Values.access -}}
{{- $file := pick $access "services" "users" "issuers" -}}
{{- range $name, $adapter := .Values.adapters -}}
{{- if and $adapter.enabled $adapter.calls }}{{ $_ := set $file.services (print "muster-" $name) (pick $adapter "calls") }}{{ end -}}
{{- end -}}
{{- range $name, $values := include "muster.importers" . | fromYaml -}}
{{- if and $.Values.auth.rbac.create (not $values.services) -}}
{{- fail (printf "list the services that the importer may register in sync.%s.services, or \"*\" for all" (empty $values.from | ternary "kubernetes" (print "clusters." $name))) -}}
{{- end -}}
{{- $importer := printf "%s/muster-sync-%s" $.Values.sync.namespace $name | trimPrefix "default/" -}}
{{- $_ := set $file.services $importer (dict "sync" $values.services) -}}
{{- $_ := set $access.serviceAccounts (printf "%s/%s-sync-%s" $.Release.Namespace (include "muster.fullname" $) $name) (dict "service" $importer) -}}
{{- end -}}
{{- $rules := list -}}
{{- range $account, $identity := $access.serviceAccounts -}}
{{- if and $identity.service (not (hasKey $file.services $identity.service)) -}}
{{- fail (printf "access.serviceAccounts.%s names the service %s: add it to access.services" $account $identity.service) -}}
{{- end -}}
{{- $rules = append $rules (merge (dict "claim" "sub" "value" (print "system:serviceaccount:" (replace "/" ":" $account))) $identity) -}}
{{- end -}}
{{- if $rules -}}
{{- $_ := set $file "issuers" (append $file.issuers (merge (dict "ca" "kubernetes-ca.pem" "rules" $rules) $access.kubernetes)) -}}
{{- end -}}
{{- if or $file.services $file.users $file.issuers $access.replaceAll }}{{ toYaml $file }}{{ end -}}
{{- end -}}

{{/* Values that do not go together. */}}
{{- define "muster.registry.check" -}}
{{- $hasMembers := not .Values.gateway.cluster.endpoints -}}
{{- $hasUsers := and $hasMembers .Values.auth.rbac.create -}}
{{- if not .Values.allowCleartext -}}
{{- $text := "%s exposes the registry without TLS: set %s, or permit that with allowCleartext=true" -}}
{{- if and $hasMembers (ne .Values.service.type "ClusterIP") (not .Values.auth.client.secureTransport) -}}
{{- fail (printf $text "service.type" "auth.client.secureTransport") -}}
{{- else if and .Values.gateway.enabled (ne .Values.gateway.service.type "ClusterIP") (not .Values.gateway.tls.existingSecret) -}}
{{- fail (printf $text "gateway.service.type" "gateway.tls.existingSecret") -}}
{{- else if and .Values.ingress.enabled .Values.ingress.hostname (not .Values.ingress.existingSecret) -}}
{{- fail (printf $text "ingress.enabled" "ingress.existingSecret") -}}
{{- end -}}
{{- end -}}
{{- $ports := list 2379 2380 2381 2390 2391 (int .Values.service.ports.client) (int .Values.gateway.service.port) -}}
{{- range $name, $adapter := .Values.adapters -}}
{{- if $adapter.enabled -}}
{{- if has (int $adapter.port) $ports }}{{ fail (printf "adapters.%s.port is %v, which is taken: choose another" $name $adapter.port) }}{{ end -}}
{{- $ports = append $ports (int $adapter.port) -}}
{{- if and $adapter.calls (not $hasUsers) -}}
{{- fail (printf "adapters.%s.calls needs the chart's own members, with auth.rbac.create" $name) -}}
{{- else if and $hasUsers (eq $name "dns") (not $adapter.calls) -}}
{{- fail "DNS has no login: list the services that it shows to everybody in adapters.dns.calls, or \"*\" for all" -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- range $name, $value := omit .Values.access "kubernetes" -}}
{{- if and $value (not $hasUsers) }}{{ fail (printf "access.%s needs the chart's own members, with auth.rbac.create" $name) }}{{ end -}}
{{- end -}}
{{- if and .Values.backup.enabled (not (and $hasMembers (or .Values.persistence.enabled .Values.backup.existingClaim))) -}}
{{- fail "backup.enabled needs the chart's own members, with persistence.enabled or backup.existingClaim" -}}
{{- end -}}
{{- end -}}
