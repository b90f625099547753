{{- $external := .Values.external }}
{{- if $external.enabled }}
{{- /* The id -1 stands for the bootstrap Service. */}}
{{- range $id := untilStep -1 (int .Values.brokers.replicas) 1 }}
{{- $suffix := "external" }}
{{- $annotations := $external.bootstrapAnnotations }}
{{- if ge $id 0 }}
  {{- $suffix = printf "external-%d" $id }}
  {{- $host := $external.host }}
  {{- if lt $id (len $external.hosts) }}{{ $host = index $external.hosts $id }}{{ end }}
  {{- $annotations = toJson $external.annotations | replace "{host}" $host | replace "{id}" (toString $id) | fromJson }}
{{- end }}
---
apiVersion: v1
kind: Service
{{ include "klamm.metadata" (dict "root" $ "suffix" $suffix "annotations" $annotations) }}
spec:
  type: {{ $external.type }}
  selector: {{- include "klamm.selector" $ | nindent 4 }}
    app.kubernetes.io/component: broker
  {{- if ge $id 0 }}
    statefulset.kubernetes.io/pod-name: {{ include "klamm.fullname" $ }}-broker-{{ $id }}
  # A broker can lead some partitions while it catches up on others.
  publishNotReadyAddresses: true
  {{- end }}
  ports:
    - name: tcp-external
      port: {{ $external.port }}
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstNodePort 1 $id }}
      {{- end }}
  {{- if ne $external.type "ClusterIP" }}
  externalTrafficPolicy: {{ $external.externalTrafficPolicy }}
  {{- end }}
  {{- if eq $external.type "LoadBalancer" }}
  {{- with $external.loadBalancerClass }}
  loadBalancerClass: {{ quote . }}
  {{- end }}
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}
