{{/* The content of a component's ConfigMap. These templates take root and component. */}}

{{- define "klamm.files" -}}
{{ (.root.Files.Glob "files/*.sh").AsConfig }}
server.properties: |
  {{- $managed := include "klamm.managedConfig" . | fromYaml }}
  {{- $ofPod := list "node.id" "broker.id" "broker.rack" "process.roles" "listeners" "advertised.listeners" "log.dir" "log.dirs"
    "metadata.log.dir" "klamm.metrics.listener" "controller.quorum.voters" "controller.quorum.bootstrap.servers" }}
  {{- $config := include "klamm.defaultConfig" . | fromYaml }}
  {{- range $key, $value := .root.Values.config }}
    {{- if or (hasKey $managed $key) (has $key $ofPod) }}
      {{- fail (printf "config cannot set %s, which the chart derives from its other values" $key) }}
    {{- end }}
    {{- $_ := set $config $key $value }}
  {{- end }}
  {{- include "klamm.properties" (merge $config $managed) | nindent 2 }}
client.properties: |
  security.protocol={{ include "klamm.protocol" . }}
  {{- if .root.Values.sasl.existingSecret }}
  sasl.mechanism=PLAIN
  {{- end }}
  {{- if .root.Values.tls.existingSecret }}
  {{- include "klamm.stores" . | replace ": " "=" | nindent 2 }}
  {{- end }}
{{- end }}

{{/* These do not depend on the number of brokers from three on, so that scaling restarts no pod. */}}
{{- define "klamm.defaultConfig" -}}
{{- /* The brokers start one by one, so name the factor. A single broker sets nothing that would outlast its growth. */}}
{{- $factor := min 3 .root.Values.brokers.replicas }}
{{- if gt $factor 1 }}
default.replication.factor: {{ $factor }}
{{- end }}
{{- if gt $factor 2 }}
min.insync.replicas: 2
{{- end }}
{{- if or .root.Values.rack.podLabel .root.Values.rack.names }}
replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector
{{- end }}
{{- /* A node ignores Confluent's key if it has Klamm's. */}}
{{- if and (eq .component "broker") (not (hasKey (.root.Values.config | default dict) "confluent.balancer.enable")) }}
klamm.balancer.mode: heal
{{- end }}
{{- end }}

{{/* Not empty if Helm has access to Kubernetes, which returns even an empty list as an object. Takes the root. */}}
{{- define "klamm.hasLookup" -}}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace "" }}true{{ end }}
{{- end }}

{{- define "klamm.managedConfig" -}}
{{- $values := .root.Values }}
{{- $forNodes := list "controller" }}
{{- $forClients := list }}
{{- if eq .component "broker" }}
{{- $forNodes = append $forNodes "internal" }}
{{- $forClients = $values.external.enabled | ternary (list "client" "external") (list "client") }}
inter.broker.listener.name: INTERNAL
{{- end }}
controller.listener.names: CONTROLLER
listener.security.protocol.map: {{ range $index, $name := concat $forNodes $forClients }}{{ if $index }},{{ end }}{{ upper $name }}:{{ include "klamm.protocol" $ }}{{ end }}
config.providers: env,directory
config.providers.env.class: org.apache.kafka.common.config.provider.EnvVarConfigProvider
config.providers.directory.class: org.apache.kafka.common.config.provider.DirectoryConfigProvider
config.providers.directory.param.allowed.paths: /run/klamm

{{- /* Controllers need it to accept tiered topics. */}}
{{- with $values.tieredStorage.url }}
klamm.remote.storage.url: {{ quote . }}
{{- end }}

{{- if $values.tls.existingSecret }}
{{ include "klamm.stores" . }}
{{- range $forNodes }}
listener.name.{{ . }}.ssl.client.auth: {{ or (empty $values.sasl.existingSecret) (eq $values.tls.clientAuth "required") | ternary "required" "none" }}
{{- end }}
{{- range $forClients }}
listener.name.{{ . }}.ssl.client.auth: {{ $values.tls.clientAuth }}
{{- end }}
{{- end }}

{{- $superUsers := $values.authorization.superUsers }}
{{- if $values.sasl.existingSecret }}
{{- $superUsers = prepend $superUsers (printf "User:%s" $values.sasl.nodeUser) }}
{{- /* PLAIN, because controllers must connect before they can read SCRAM credentials. */}}
sasl.mechanism.controller.protocol: PLAIN
sasl.mechanism.inter.broker.protocol: PLAIN
{{- range $forNodes }}
listener.name.{{ . }}.sasl.enabled.mechanisms: PLAIN
listener.name.{{ . }}.plain.sasl.jaas.config: ${directory:/run/klamm:nodes.jaas}
{{- end }}
{{- range $listener := $forClients }}
listener.name.{{ $listener }}.sasl.enabled.mechanisms: {{ join "," $values.sasl.mechanisms }}
{{- range $values.sasl.mechanisms }}
{{- if eq . "PLAIN" }}
listener.name.{{ $listener }}.plain.sasl.jaas.config: ${directory:/run/klamm:clients.jaas}
{{- else if hasPrefix "SCRAM" . }}
listener.name.{{ $listener }}.{{ lower . }}.sasl.jaas.config: org.apache.kafka.common.security.scram.ScramLoginModule required;
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- if $values.authorization.enabled }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: {{ join ";" $superUsers | quote }}
{{- end }}
{{- end }}

{{- define "klamm.protocol" -}}
{{ if .root.Values.sasl.existingSecret }}SASL_{{ end }}{{ if .root.Values.tls.existingSecret }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{- define "klamm.stores" -}}
ssl.keystore.type: PEM
ssl.keystore.location: /run/klamm/node.pem
ssl.truststore.type: PEM
ssl.truststore.location: /run/klamm/trusted.pem
{{- end }}

{{/* The lines of a properties file. Takes a dictionary. toJson, because Helm would print 1073741824 as 1.073741824e+09. */}}
{{- define "klamm.properties" -}}
{{- $lines := list }}
{{- range $key, $value := . }}
{{- $text := kindIs "string" $value | ternary $value (toJson $value) | replace "\\" "\\\\" | replace "\n" "\\n" | replace "\r" "\\r" }}
{{- $lines = append $lines (print $key "=" $text) }}
{{- end }}
{{- join "\n" $lines }}
{{- end }}
