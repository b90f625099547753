{{- range include "klamm.components" . | splitList " " }}
---
apiVersion: v1
kind: ConfigMap
{{ include "klamm.metadata" (dict "root" $ "suffix" .) }}
data: {{- include "klamm.files" (dict "root" $ "component" .) | nindent 2 }}
{{- end }}
