{{- range include "klamm.components" . | splitList " " }}
{{- $annotations := dict }}
{{- if and (eq . "broker") (include "klamm.healsByDefault" $) }}{{ $_ := set $annotations "klamm/heals-by-default" "true" }}{{ end }}
---
apiVersion: v1
kind: ConfigMap
{{ include "klamm.metadata" (dict "root" $ "suffix" . "annotations" $annotations) }}
data: {{- include "klamm.files" (dict "root" $ "component" .) | nindent 2 }}
{{- end }}
