{{- $peer := .Values.auth.peer }}
{{- if and (include "muster.peerSecret" .) (not $peer.existingSecret) (not .Values.gateway.cluster.endpoints) }}
{{- $name := include "muster.peerSecret" . }}
{{- $caFilename := default "ca.crt" $peer.caFilename }}
{{- $data := dig "data" dict (lookup "v1" "Secret" .Release.Namespace $name) }}
{{- if not (and (get $data $caFilename) (get $data $peer.certFilename) (get $data $peer.certKeyFilename)) }}
{{- /* Nothing renews the certificate, so it lasts a hundred years. The authority's key is not kept. */}}
{{- $ca := genCA "muster-peer-ca" 36500 }}
{{- $pair := genSignedCert "muster-peer" nil (list (printf "*.%s" (include "muster.domain" .))) 36500 $ca }}
{{- $data = dict $caFilename (b64enc $ca.Cert) $peer.certFilename (b64enc $pair.Cert) $peer.certKeyFilename (b64enc $pair.Key) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- include "muster.metadata" . | nindent 2 }}
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
