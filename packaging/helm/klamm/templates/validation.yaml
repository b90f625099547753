{{- /* Rules between values, which values.schema.json cannot explain. Renders nothing. */}}
{{- with .Values }}
{{- if and (not .controllers.dedicated) (lt (int .brokers.replicas) (int .controllers.replicas)) }}
  {{- fail "brokers.replicas is less than controllers.replicas, but the first brokers are the controllers; install a single node with both set to 1" }}
{{- end }}
{{- if regexMatch ":[^/]*$" .image.repository }}
  {{- fail "image.repository must not contain a tag or digest; set image.tag or image.digest" }}
{{- end }}
{{- if and .rack.podLabel .rack.names }}
  {{- fail "set only one of rack.podLabel and rack.names" }}
{{- end }}
{{- if and (ne .tls.clientAuth "none") (not .tls.existingSecret) }}
  {{- fail "tls.clientAuth needs tls.existingSecret" }}
{{- end }}
{{- /* Controllers cannot use SCRAM with each other, and PLAIN sends the password. That of a single node stays in its pod. */}}
{{- $hasSeveralNodes := or .controllers.dedicated (gt (int .brokers.replicas) 1) }}
{{- if and .sasl.existingSecret $hasSeveralNodes (not .tls.existingSecret) (not .sasl.networkIsEncrypted) }}
  {{- fail "without tls.existingSecret, the nodes would send their password in clear text; set it, or set sasl.networkIsEncrypted if a service mesh or the pod network encrypts their traffic" }}
{{- end }}
{{- if and .authorization.enabled (not .sasl.existingSecret) (not (and .tls.existingSecret .authorization.superUsers)) }}
  {{- fail "authorization needs sasl.existingSecret, or tls.existingSecret and the subject of its certificate in authorization.superUsers" }}
{{- end }}
{{- if and .metrics.prometheusRule.enabled (not .metrics.podMonitor.enabled) }}
  {{- fail "metrics.prometheusRule needs metrics.podMonitor, whose job the rules select" }}
{{- end }}
{{- range $component := include "klamm.clientsWithJob" $ | fromJsonArray }}
  {{- $values := $.Values }}
  {{- $own := get $values $component }}
  {{- if and (eq $component "apply") (ne (empty $own.tlsSecret) (eq $values.tls.clientAuth "none")) }}
    {{- fail "set both or neither of tls.clientAuth and apply.tlsSecret" }}
  {{- else if and (ne $component "apply") (ne (empty $own.tlsSecret) (empty $values.tls.existingSecret)) }}
    {{- fail (printf "set both or neither of tls.existingSecret and %s.tlsSecret" $component) }}
  {{- else if and $own.tlsSecret (eq $own.tlsSecret $values.tls.existingSecret) }}
    {{- fail (printf "%s.tlsSecret must not be the Secret of the nodes, whose key would let it act as one" $component) }}
  {{- else if and $values.sasl.existingSecret (not (include "klamm.passwordMechanism" $values)) }}
    {{- fail (printf "%s needs PLAIN or SCRAM in sasl.mechanisms" $component) }}
  {{- else if eq $component "console" }}
  {{- else if and $own.readerPasswordSecret (not (and (eq $component "registry") $own.passwordSecret)) }}
    {{- fail "readerPasswordSecret is a value of the registry, and needs registry.passwordSecret" }}
  {{- else if and (ne $component "apply") (or $values.sasl.existingSecret $values.tls.existingSecret) (not $own.passwordSecret) }}
    {{- fail (printf "a secured cluster needs %s.passwordSecret, or anyone could use its access to the brokers" $component) }}
  {{- else if and $values.sasl.existingSecret (eq $own.user $values.sasl.nodeUser) }}
    {{- fail (printf "%s.user must not be sasl.nodeUser" $component) }}
  {{- end }}
{{- end }}
{{- if .external.enabled }}
  {{- if and .external.host .external.hosts }}
    {{- fail "set only one of external.host and external.hosts" }}
  {{- else if and .external.hosts (lt (len .external.hosts) (int .brokers.replicas)) }}
    {{- fail "external.hosts needs an entry for each broker" }}
  {{- else if eq .external.type "NodePort" }}
  {{- else if ne (len .external.hosts) (len (uniq .external.hosts)) }}
    {{- fail "external.hosts has a duplicate, but each broker needs its own address" }}
  {{- else if not (or .external.hosts (contains "{id}" .external.host)) }}
    {{- fail "each broker needs its own address: set external.host to a name with {id}, or set external.hosts" }}
  {{- end }}
{{- end }}
{{- end }}

{{- /* Without access to Kubernetes, as in Argo CD, lookup finds nothing. The API server then rejects the changed selector. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-broker" (include "klamm.fullname" .)) }}
  {{- $installed := get .spec.selector.matchLabels "klamm/identity" }}
  {{- if ne $installed (include "klamm.identity" $) }}
    {{- fail (printf "clusterId, controllers.replicas and controllers.dedicated cannot change: the cluster is %s" $installed) }}
  {{- end }}
{{- end }}

{{- /* A rolling update stops the highest outdated pod even if a lower one is down, and ignores the disruption budget. */}}
{{- if eq .Values.updateStrategy "RollingUpdate" }}
{{- range $component := include "klamm.components" . | splitList " " }}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace (printf "%s-%s" (include "klamm.fullname" $) $component) }}
  {{- $ready := dig "status" "readyReplicas" 0 . | int }}
  {{- /* Without any ready pod, as after an installation with a wrong image, no client can bootstrap anyway. */}}
  {{- if and $ready (lt $ready (int .spec.replicas)) }}
    {{- fail (printf "only %d of %d pods of %s are ready, and a rolling update could stop another; wait, or set updateStrategy=OnDelete and delete the pods that need the change" $ready (int .spec.replicas) .metadata.name) }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
