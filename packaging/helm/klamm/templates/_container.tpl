{{/* The node's container. Takes root and component. */}}
{{- define "klamm.container" -}}
{{- $values := .root.Values }}
{{- $isBroker := eq .component "broker" -}}
name: klamm
image: {{ include "klamm.image" .root | quote }}
imagePullPolicy: {{ $values.image.pullPolicy }}
command: [bash, /etc/klamm/chart/start.sh]
terminationMessagePolicy: FallbackToLogsOnError
env:
  - name: POD_NAME
    valueFrom: {fieldRef: {fieldPath: metadata.name}}
  - name: POD_IP
    valueFrom: {fieldRef: {fieldPath: status.podIP}}
  - name: POD_DOMAIN
    value: {{ include "klamm.podDomain" .root }}
  - name: COMPONENT
    value: {{ .component }}
  - name: FIRST_NODE_ID
    value: {{ include "klamm.firstNodeId" .component | quote }}
  - name: CLUSTER_ID
    value: {{ include "klamm.clusterId" .root | quote }}
  - name: QUORUM
    value: {{ include "klamm.quorum" .root }}
  - name: VOTERS
    value: {{ include "klamm.voters" .root | quote }}
  - name: KLAMM_LOG
    value: {{ quote $values.logLevel }}
  {{- if $values.tls.existingSecret }}
  - name: TLS_CLIENT_AUTH
    value: {{ $values.tls.clientAuth }}
  {{- end }}
  {{- if $values.sasl.existingSecret }}
  - name: NODE_USER
    value: {{ quote $values.sasl.nodeUser }}
  - name: SCRAM_MECHANISMS
    value: {{ without $values.sasl.mechanisms "PLAIN" "OAUTHBEARER" "GSSAPI" | join " " | quote }}
  {{- end }}
  {{- if $isBroker }}
  {{- include "klamm.brokerVariables" $values | trim | nindent 2 }}
  {{- end }}
  {{- with $values.extraEnv }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with $values.extraEnvFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
ports:
  - {name: metrics, containerPort: 9404}
  {{- if ne $isBroker $values.controllers.dedicated }}
  - {name: controller, containerPort: 9093}
  {{- end }}
  {{- if $isBroker }}
  - {name: client, containerPort: 9092}
  - {name: internal, containerPort: 9094}
  {{- if $values.external.enabled }}
  - {name: external, containerPort: 9095}
  {{- end }}
  {{- end }}
{{- /* /health also responds during log recovery and without a quorum, when a restart would not help. */}}
{{- range $probe, $path := dict "startupProbe" "/health" "livenessProbe" "/health" "readinessProbe" "/caught-up" }}
{{ $probe }}: {{- merge (dict "httpGet" (dict "path" $path "port" "metrics")) (get $values $probe) | toYaml | nindent 2 }}
{{- end }}
resources: {{- ($isBroker | ternary $values.brokers $values.controllers).resources | toYaml | nindent 2 }}
securityContext: {{- toYaml $values.securityContext | nindent 2 }}
volumeMounts:
  - {name: data, mountPath: /var/lib/kafka/data}
  {{- include "klamm.nodeMounts" $values | nindent 2 }}
  {{- with $values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/* Takes the values. */}}
{{- define "klamm.brokerVariables" -}}
# For tools under `kubectl exec`.
- name: BROKER
  value: $(POD_NAME).$(POD_DOMAIN):9094
{{- if .rack.podLabel }}
- name: RACKS
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ .rack.podLabel }}']"}}
{{- else if .rack.names }}
- name: RACKS
  value: {{ join "," .rack.names | quote }}
{{- end }}
{{- if .external.enabled }}
{{- $isNodePort := eq .external.type "NodePort" }}
- name: EXTERNAL_PORT
  value: {{ $isNodePort | ternary (add1 .external.firstNodePort) .external.port | quote }}
- name: EXTERNAL_PORT_STEP
  value: {{ $isNodePort | ternary 1 0 | quote }}
{{- if .external.hosts }}
- name: EXTERNAL_HOSTS
  value: {{ join "," .external.hosts | quote }}
{{- else if .external.host }}
- name: EXTERNAL_HOST
  value: {{ quote .external.host }}
{{- else }}
- name: EXTERNAL_HOST
  valueFrom: {fieldRef: {fieldPath: status.hostIP}}
{{- end }}
{{- end }}
{{- end }}

{{/* The volumes from which files/credentials.sh builds a node's credentials. Takes root and component. */}}
{{- define "klamm.nodeVolumes" -}}
- name: chart
  configMap:
    name: {{ include "klamm.fullname" .root }}-{{ .component }}
- name: run
  emptyDir:
    medium: Memory
- name: tmp
  emptyDir: {}
{{- with .root.Values.tls.existingSecret }}
- name: tls
  projected:
    sources:
      - secret:
          name: {{ quote . }}
          items: [{key: tls.key, path: tls.key}, {key: tls.crt, path: tls.crt}]
      - secret:
          name: {{ quote . }}
          items: [{key: ca.crt, path: ca.crt}]
          optional: true
{{- end }}
{{- with .root.Values.sasl.existingSecret }}
- name: users
  secret:
    secretName: {{ quote . }}
{{- end }}
{{- end }}

{{/* The mounts of those volumes. Takes the values. */}}
{{- define "klamm.nodeMounts" -}}
- {name: chart, mountPath: /etc/klamm/chart, readOnly: true}
- {name: run, mountPath: /run/klamm}
- {name: tmp, mountPath: /tmp}
{{- if .tls.existingSecret }}
- {name: tls, mountPath: /etc/klamm/tls, readOnly: true}
{{- end }}
{{- if .sasl.existingSecret }}
- {name: users, mountPath: /etc/klamm/users, readOnly: true}
{{- end }}
{{- end }}
