{{- /* All brokers are in one StatefulSet: two would be updated at the same time, and stop two replicas of a partition. */}}
{{- range $component := include "klamm.components" . | splitList " " }}
{{- $values := $.Values }}
{{- $own := get $values (printf "%ss" $component) }}
{{- $context := dict "root" $ "component" $component }}
{{- $selector := merge (include "klamm.selector" $ | fromYaml) (dict "app.kubernetes.io/component" $component "klamm/identity" (include "klamm.identity" $)) }}
---
apiVersion: apps/v1
kind: StatefulSet
{{ include "klamm.metadata" (dict "root" $ "suffix" $component) }}
spec:
  replicas: {{ $own.replicas }}
  serviceName: {{ include "klamm.fullname" $ }}-headless
  # No pod is ready before a majority of the controllers runs.
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ $values.updateStrategy }}
  minReadySeconds: {{ $values.minReadySeconds }}
  # A selector is immutable, so klamm/identity prevents a change of the cluster id or the voters.
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (dict) $selector $own.podLabels (include "klamm.identityLabels" $values.serviceAccount | fromYaml) $values.commonLabels | toYaml | nindent 8 }}
      annotations: {{- merge (dict "checksum/config" (include "klamm.files" $context | sha256sum)) $own.podAnnotations | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ include "klamm.serviceAccount" $ }}
      automountServiceAccountToken: false
      # A Service named kafka would add variables such as KAFKA_PORT.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ $values.terminationGracePeriodSeconds }}
      securityContext: {{- toYaml $values.podSecurityContext | nindent 8 }}
      {{- $optional := merge (pick $own "nodeSelector" "tolerations" "affinity") (pick $values "imagePullSecrets" "priorityClassName" "initContainers") }}
      {{- range $key, $value := $optional }}
      {{- if $value }}
      {{- dict $key $value | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      topologySpreadConstraints:
        {{- range $own.topologySpreadConstraints }}
        - {{ merge (pick . "labelSelector" | default (dict "labelSelector" (dict "matchLabels" $selector))) . | toYaml | indent 10 | trim }}
        {{- end }}
      {{- if not $own.affinity }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- toYaml $selector | nindent 20 }}
      {{- end }}
      containers:
        - {{ include "klamm.container" $context | indent 10 | trim }}
        {{- with $values.sidecars }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        {{- include "klamm.nodeVolumes" $context | nindent 8 }}
        {{- if not $own.persistence.enabled }}
        - name: data
          emptyDir: {}
        {{- end }}
        {{- with $values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if $own.persistence.enabled }}
  # Immutable, so it has no label with a version.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        {{- with $own.persistence.annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $own.persistence.storageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ $own.persistence.size | quote }}
  {{- end }}
{{- end }}
