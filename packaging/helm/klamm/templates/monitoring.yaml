{{- $metrics := .Values.metrics }}
{{- $job := printf "klamm/%s/%s" .Release.Namespace .Release.Name }}
{{- if $metrics.podMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "klamm.metadata" (dict "root" . "labels" $metrics.podMonitor.labels) }}
spec:
  selector:
    matchLabels: {{- include "klamm.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ $metrics.podMonitor.interval }}
      # The dashboard and the rules take a job for a cluster. A pod keeps its name, but not its address.
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
      {{- with $metrics.podMonitor.metricRelabelings }}
      metricRelabelings: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- if $metrics.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "klamm.metadata" (dict "root" . "labels" $metrics.prometheusRule.labels) }}
spec: {{- .Files.Get "files/alerts.yaml" | replace `job=~"klamm.*"` (printf "job=%q" $job) | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- if $metrics.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
{{ include "klamm.metadata" (dict "root" . "suffix" "dashboard" "labels" $metrics.dashboard.labels) }}
data:
  klamm.json: {{ .Files.Get "files/dashboard.json" | quote }}
{{- end }}
