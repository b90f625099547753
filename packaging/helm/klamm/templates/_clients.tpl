{{/*
Connect, the schema registry, the console and the Job `apply`, which are clients of the cluster.
They get neither the key nor the password of the nodes.
Unless stated otherwise, these templates take root and component.
*/}}

{{/* The enabled servers, as a JSON array. Takes the root. */}}
{{- define "klamm.clients" -}}
{{- $enabled := list }}
{{- range list "connect" "registry" "console" }}
{{- if (get $.Values .).enabled }}{{ $enabled = append $enabled . }}{{ end }}
{{- end }}
{{- toJson $enabled }}
{{- end }}

{{/* The enabled servers and the Job, as a JSON array. Takes the root. */}}
{{- define "klamm.clientsWithJob" -}}
{{- $enabled := include "klamm.clients" . | fromJsonArray }}
{{- if .Values.apply.clusterFile }}{{ $enabled = append $enabled "apply" }}{{ end }}
{{- toJson $enabled }}
{{- end }}

{{/* The enabled components that have a REST API, as a JSON array. Takes the root. */}}
{{- define "klamm.restApis" -}}
{{ without (include "klamm.clients" . | fromJsonArray) "console" | toJson }}
{{- end }}

{{- define "klamm.restUrl" -}}
{{- $values := .root.Values }}
{{- $host := printf "%s-%s.%s.svc.%s" (include "klamm.fullname" .root) .component .root.Release.Namespace $values.clusterDomain -}}
http{{ if $values.tls.existingSecret }}s{{ end }}://{{ $host }}:{{ include "klamm.clientPort" . }}
{{- end }}

{{/* Another name than the nodes', so that their Services, network policy and PodMonitor do not select these pods. */}}
{{- define "klamm.clientSelector" -}}
app.kubernetes.io/name: {{ include "klamm.name" .root | trunc (eq .component "registry" | ternary 54 55) }}-{{ .component }}
app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
{{- end }}

{{- define "klamm.clientPort" -}}
{{ get (dict "connect" 8083 "registry" 8081 "console" 9080) .component }}
{{- end }}

{{/* The strongest of the mechanisms that take a password. Takes the values. */}}
{{- define "klamm.passwordMechanism" -}}
{{ without .sasl.mechanisms "OAUTHBEARER" "GSSAPI" | sortAlpha | last | default "" }}
{{- end }}

{{/* The client properties for the brokers, without a login. Takes the root. */}}
{{- define "klamm.clientSecurity" -}}
security.protocol: {{ include "klamm.protocol" (dict "root" .) }}
{{- if .Values.sasl.existingSecret }}
sasl.mechanism: {{ include "klamm.passwordMechanism" .Values }}
{{- end }}
{{- if .Values.tls.existingSecret }}
ssl.truststore.type: PEM
ssl.truststore.location: /run/klamm/cluster-trusted.pem
{{- if ne .Values.tls.clientAuth "none" }}
ssl.keystore.type: PEM
ssl.keystore.location: /run/klamm/own.pem
{{- end }}
{{- end }}
{{- end }}

{{/* The same properties with the address of the brokers. Takes the root. */}}
{{- define "klamm.clientConfig" -}}
bootstrap.servers: {{ include "klamm.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:9092
{{ include "klamm.clientSecurity" . }}
{{- end }}

{{- define "klamm.clientFiles" -}}
{{- $root := .root }}
{{- $values := $root.Values }}
{{- $security := include "klamm.clientSecurity" $root | fromYaml }}
{{- $client := include "klamm.clientConfig" $root | fromYaml -}}
{{ ($root.Files.Glob "files/clients/*.sh").AsConfig }}
{{- if eq .component "console" }}
client.properties: | {{- include "klamm.properties" $client | nindent 2 }}
{{- if $values.tls.existingSecret }}
https.properties: |
  ssl.keystore.location=/run/klamm/own.pem
connect.properties: |
  ssl.truststore.location=/run/klamm/connect-trusted.pem
registry.properties: |
  ssl.truststore.location=/run/klamm/registry-trusted.pem
{{- end }}
{{- else }}
{{- $managed := dict }}
{{- $config := dict }}
{{- if eq .component "connect" }}
  {{- $managed = merge (include "klamm.connectConfig" $values | fromYaml) $client }}
  {{- range $key, $value := $security }}
    {{- $_ := set $managed (print "producer." $key) $value }}
    {{- $_ := set $managed (print "consumer." $key) $value }}
  {{- end }}
  {{- $_ := set $config "klamm.file.allowed.paths" "none" }}
  {{- range list "config" "offset" "status" }}
    {{- $_ := set $config (print . ".storage.replication.factor") (min 3 $values.brokers.replicas) }}
  {{- end }}
{{- else }}
  {{- $managed = include "klamm.registryConfig" $values | fromYaml }}
  {{- range $key, $value := $client }}
    {{- $_ := set $managed (print "kafkastore." $key) $value }}
  {{- end }}
{{- end }}
{{- $own := get $values .component }}
{{- if $own.passwordSecret }}
  {{- $_ := set $managed "klamm.rest.password.file" "/run/klamm/rest-users" }}
{{- end }}
{{- if $own.readerPasswordSecret }}
  {{- $_ := set $managed "klamm.rest.readonly.users" "reader" }}
{{- end }}
{{- range $key, $value := $own.config }}
  {{- if or (hasKey $managed $key) (has $key (list "rest.advertised.host.name" "host.name" "klamm.metrics.listener")) }}
    {{- fail (printf "%s.config cannot set %s, which the chart derives from its other values" $.component $key) }}
  {{- end }}
  {{- $_ := set $config $key $value }}
{{- end }}
worker.properties: | {{- include "klamm.properties" (merge $config $managed) | nindent 2 }}
{{- end }}
{{- end }}

{{/* Takes the values. */}}
{{- define "klamm.connectConfig" -}}
listeners: http{{ if .tls.existingSecret }}s{{ end }}://:8083
{{- if .tls.existingSecret }}
listeners.https.ssl.keystore.location: /run/klamm/own.pem
listeners.https.ssl.truststore.location: /run/klamm/own-trusted.pem
{{- end }}
{{- end }}

{{/* Takes the values. */}}
{{- define "klamm.registryConfig" -}}
listeners: http{{ if .tls.existingSecret }}s{{ end }}://:8081
{{- if .tls.existingSecret }}
ssl.keystore.location: /run/klamm/own.pem
ssl.truststore.location: /run/klamm/own-trusted.pem
{{- end }}
{{- end }}

{{/* The options of `klamm console`. Takes the root. */}}
{{- define "klamm.consoleOptions" -}}
{{- $scheme := empty .Values.tls.existingSecret | ternary "http" "https" -}}
- --command-config=/etc/klamm/chart/client.properties
- {{ .Values.console.publicUrl | default (print $scheme "://localhost:9080") | print "--public-url=" | quote }}
{{- if .Values.tls.existingSecret }}
- --tls-config=/etc/klamm/chart/https.properties
{{- end }}
{{- range $component := include "klamm.restApis" . | fromJsonArray }}
{{- $option := replace "registry" "schema-registry" $component }}
- --{{ $option }}={{ include "klamm.restUrl" (dict "root" $ "component" $component) }}
{{- if $.Values.tls.existingSecret }}
- --{{ $option }}-config=/etc/klamm/chart/{{ $component }}.properties
{{- end }}
{{- end }}
{{- if .Values.console.tokenSecret }}
- --token-file=/etc/klamm/token/token
{{- end }}
{{- if .Values.console.readOnly }}
- --read-only
{{- end }}
{{- if .Values.console.noRecords }}
- --no-records
{{- end }}
{{- end }}

{{/* The Secrets that a pod mounts below /etc/klamm, by directory. Each volume has only the keys that the pod needs. */}}
{{- define "klamm.clientSecrets" -}}
{{- $values := .root.Values }}
{{- $own := get $values .component }}
{{- $usesAllApis := has .component (list "console" "apply") }}
{{- if $values.tls.existingSecret }}
cluster-tls: {{ include "klamm.certificates" (list $values.tls.existingSecret "tls.crt") }}
{{- end }}
{{- if $own.tlsSecret }}
own-tls: {{ include "klamm.certificates" (list $own.tlsSecret "tls.crt" "tls.key") }}
{{- end }}
{{- range $usesAllApis | ternary (include "klamm.restApis" .root | fromJsonArray) (list .component) }}
{{- $api := get $values . }}
{{- if and $usesAllApis $values.tls.existingSecret }}
{{ . }}-tls: {{ include "klamm.certificates" (list $api.tlsSecret "tls.crt") }}
{{- end }}
{{- if $api.passwordSecret }}
{{ . }}-rest: {secret: {secretName: {{ quote $api.passwordSecret }}, items: [{key: password, path: password}]}}
{{- end }}
{{- end }}
{{- if $own.readerPasswordSecret }}
reader-rest: {secret: {secretName: {{ quote $own.readerPasswordSecret }}, items: [{key: password, path: password}]}}
{{- end }}
{{- if and (ne .component "console") $values.sasl.existingSecret }}
users: {secret: {secretName: {{ quote $values.sasl.existingSecret }}, items: [{key: {{ quote $own.user }}, path: {{ quote $own.user }}}]}}
{{- end }}
{{- if and (eq .component "console") $values.console.tokenSecret }}
token: {secret: {secretName: {{ quote $values.console.tokenSecret }}, items: [{key: token, path: token}]}}
{{- end }}
{{- end }}

{{/* A volume with some keys of a Secret, and with its ca.crt if it has one. Takes a list of the Secret and the keys. */}}
{{- define "klamm.certificates" -}}
{{- $items := list }}
{{- range rest . }}{{ $items = append $items (dict "key" . "path" .) }}{{ end }}
{{- $authority := dict "name" (first .) "optional" true "items" (list (dict "key" "ca.crt" "path" "ca.crt")) }}
{{- dict "projected" (dict "sources" (list (dict "secret" (dict "name" (first .) "items" $items)) (dict "secret" $authority))) | toJson }}
{{- end }}

{{- define "klamm.clientContainer" -}}
{{- $values := .root.Values }}
{{- $own := get $values .component }}
{{- $isConsole := eq .component "console" -}}
name: {{ .component }}
image: {{ include "klamm.image" .root | quote }}
imagePullPolicy: {{ $values.image.pullPolicy }}
command:
  - bash
  - /etc/klamm/chart/start.sh
  {{- if $isConsole }}
  {{- include "klamm.consoleOptions" .root | nindent 2 }}
  {{- end }}
terminationMessagePolicy: FallbackToLogsOnError
env:
  {{- include "klamm.clientVariables" . | nindent 2 }}
  {{- if not $isConsole }}
  - name: POD_DOMAIN
    value: {{ include "klamm.fullname" .root }}-{{ .component }}-headless.{{ .root.Release.Namespace }}.svc.{{ $values.clusterDomain }}
  {{- end }}
  {{- with $own.extraEnv }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
ports:
  - {name: http, containerPort: {{ include "klamm.clientPort" . }}}
{{- if not $isConsole }}
  - {name: metrics, containerPort: 9404}
{{- /* Unlike /health of the REST API, these do not fail when the brokers do. */}}
{{- range $probe, $path := dict "startupProbe" "/health" "livenessProbe" "/health" "readinessProbe" "/ready" }}
{{ $probe }}: {{- merge (dict "httpGet" (dict "path" $path "port" "metrics")) (omit (get $values $probe) "initialDelaySeconds") | toYaml | nindent 2 }}
{{- end }}
{{- else }}
readinessProbe: {tcpSocket: {port: http}, periodSeconds: 2}
{{- end }}
resources: {{- $own.resources | toYaml | nindent 2 }}
securityContext: {{- toYaml $values.securityContext | nindent 2 }}
volumeMounts: {{- include "klamm.clientMounts" . | nindent 2 }}
{{- end }}

{{/* The variables that files/clients/start.sh reads in every pod. */}}
{{- define "klamm.clientVariables" -}}
{{- $values := .root.Values -}}
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: POD_IP
  valueFrom: {fieldRef: {fieldPath: status.podIP}}
- name: COMPONENT
  value: {{ .component }}
- name: KLAMM_LOG
  value: {{ quote $values.logLevel }}
{{- if and (ne .component "console") $values.sasl.existingSecret }}
- name: SASL_USER
  value: {{ quote (get $values .component).user }}
- name: LOGIN_MODULE
  value: org.apache.kafka.common.security.{{ eq (include "klamm.passwordMechanism" $values) "PLAIN" | ternary "plain.Plain" "scram.Scram" }}LoginModule
{{- end }}
{{- end }}

{{- define "klamm.clientMounts" -}}
- {name: chart, mountPath: /etc/klamm/chart, readOnly: true}
- {name: run, mountPath: /run/klamm}
- {name: tmp, mountPath: /tmp}
{{- range $name, $_ := include "klamm.clientSecrets" . | fromYaml }}
- {name: {{ $name }}, mountPath: /etc/klamm/{{ $name }}, readOnly: true}
{{- end }}
{{- with (get .root.Values .component).extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "klamm.clientVolumes" -}}
- {name: chart, configMap: {name: {{ include "klamm.fullname" .root }}-{{ .component }}}}
- {name: run, emptyDir: {medium: Memory}}
- {name: tmp, emptyDir: {}}
{{- range $volume, $source := include "klamm.clientSecrets" . | fromYaml }}
- {{ merge (dict "name" $volume) $source | toJson }}
{{- end }}
{{- with (get .root.Values .component).extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The fields of a pod's spec other than its containers and volumes. */}}
{{- define "klamm.clientPodSettings" -}}
{{- $values := .root.Values -}}
serviceAccountName: {{ include "klamm.clientServiceAccount" .root }}
automountServiceAccountToken: false
enableServiceLinks: false
terminationGracePeriodSeconds: 60
securityContext: {{- toYaml $values.podSecurityContext | nindent 2 }}
{{- range $key, $value := merge (pick (get $values .component) "nodeSelector" "tolerations" "affinity") (pick $values "imagePullSecrets" "priorityClassName") }}
{{- if $value }}
{{ dict $key $value | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{/* The pods of the enabled components, as peers of a network policy. Takes the root. */}}
{{- define "klamm.clientPeers" -}}
{{- $peers := list }}
{{- range include "klamm.clientsWithJob" . | fromJsonArray }}
{{- $labels := include "klamm.clientSelector" (dict "root" $ "component" .) | fromYaml }}
{{- $peers = append $peers (dict "podSelector" (dict "matchLabels" $labels)) }}
{{- end }}
{{- toYaml $peers }}
{{- end }}
