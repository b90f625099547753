{{- /* The Job that applies the cluster file after each installation and upgrade. It shares the templates of _clients.tpl. */}}
{{- if .Values.apply.clusterFile }}
{{- $values := .Values }}
{{- $own := $values.apply }}
{{- $context := dict "root" . "component" "apply" }}
{{- $metadata := include "klamm.metadata" (dict "root" . "suffix" "apply") }}
{{- $selector := include "klamm.clientSelector" $context | fromYaml }}
{{- $config := include "klamm.clientConfig" . | fromYaml }}
{{- range $component := include "klamm.restApis" . | fromJsonArray }}
  {{- $prefix := replace "registry" "schema.registry" $component }}
  {{- $_ := set $config (print $prefix ".url") (include "klamm.restUrl" (dict "root" $ "component" $component)) }}
  {{- if $values.tls.existingSecret }}
    {{- $_ := set $config (print $prefix ".ssl.truststore.location") (printf "/run/klamm/%s-trusted.pem" $component) }}
  {{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
{{ $metadata }}
data: {{- (.Files.Glob "files/clients/*.sh").AsConfig | nindent 2 }}
  client.properties: | {{- include "klamm.properties" $config | nindent 4 }}
---
apiVersion: v1
kind: ConfigMap
{{ include "klamm.metadata" (dict "root" . "suffix" "cluster-file") }}
data: {{ merge (dict "cluster.yaml" $own.clusterFile) ($own.files | default dict) | toJson }}
---
apiVersion: batch/v1
kind: Job
{{- /* The Job stays until the next upgrade, or for a day, because its log lists the changes. */}}
{{- $hook := dict "helm.sh/hook" "post-install,post-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation" }}
{{ include "klamm.metadata" (dict "root" . "suffix" "apply" "annotations" $hook) }}
spec:
  {{- /* The script waits for the cluster, so another attempt would only repeat a refusal of the file. */}}
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- merge (dict "app.kubernetes.io/component" "apply") $selector $own.podLabels (include "klamm.identityLabels" $values.clientServiceAccount | fromYaml) $values.commonLabels | toYaml | nindent 8 }}
      annotations: {{- $own.podAnnotations | toYaml | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "klamm.clientPodSettings" $context | nindent 6 }}
      containers:
        - name: apply
          image: {{ include "klamm.image" . | quote }}
          imagePullPolicy: {{ $values.image.pullPolicy }}
          command: [bash, /etc/klamm/chart/start.sh]
          terminationMessagePolicy: FallbackToLogsOnError
          env:
            {{- include "klamm.clientVariables" $context | nindent 12 }}
            - name: BROKER_COUNT
              value: {{ quote $values.brokers.replicas }}
            - name: WAIT_SECONDS
              value: {{ int $own.waitSeconds | quote }}
            {{- with $own.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with $own.extraEnvFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          resources: {{- $own.resources | toYaml | nindent 12 }}
          securityContext: {{- toYaml $values.securityContext | nindent 12 }}
          volumeMounts:
            - {name: cluster-file, mountPath: /etc/klamm/cluster-file, readOnly: true}
            {{- include "klamm.clientMounts" $context | nindent 12 }}
      volumes:
        - {name: cluster-file, configMap: {name: {{ include "klamm.fullname" . }}-cluster-file}}
        {{- include "klamm.clientVolumes" $context | nindent 8 }}
{{- if $values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ $metadata }}
spec:
  podSelector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  policyTypes: [Ingress]
  ingress: []
{{- end }}
{{- end }}
