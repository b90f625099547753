{{- if .Values.podDisruptionBudget.enabled }}
{{- range include "klamm.components" . | splitList " " }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "klamm.metadata" (dict "root" $ "suffix" .) }}
spec:
  maxUnavailable: {{ $.Values.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels: {{- include "klamm.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ . }}
{{- end }}
{{- end }}
