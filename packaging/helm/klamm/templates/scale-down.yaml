{{- /*
The hooks that drain surplus brokers before their pods are deleted, and unregister them afterward.

An upgrade gets these Jobs only if it lowers the number of brokers. A rollback always gets them, because Helm runs the hooks
that it stored with the earlier revision. Without lookup they must be asked for, because `kubectl apply` would not treat them as hooks.

A Job has the labels and credentials of a node, so it needs no user, certificate or network policy of its own.
The first Job runs before Helm updates the ConfigMaps, so the script is part of the command.
*/}}
{{- $values := .Values }}
{{- $own := $values.scaleDown }}
{{- $name := include "klamm.fullname" . }}
{{- $count := int $values.brokers.replicas }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-broker") }}
{{- $isLowered := gt (dig "spec" "replicas" 0 $installed | int) $count }}
{{- $jobs := $own.jobs }}
{{- $hooks := list }}
{{- if or $isLowered (eq $jobs "always") }}{{ $hooks = list "pre-upgrade" "post-upgrade" }}{{ end }}
{{- if or $installed (include "klamm.hasLookup" .) }}{{ $hooks = concat $hooks (list "pre-rollback" "post-rollback") }}{{ end }}
{{- if eq $jobs "never" }}{{ $hooks = list }}{{ end }}

{{- $context := dict "root" . "component" "broker" }}
{{- $node := include "klamm.container" $context | fromYaml }}
{{- $servers := list }}
{{- range until (min 3 $count | int) }}
  {{- $servers = append $servers (printf "%s-broker-%d.%s:9094" $name . (include "klamm.podDomain" $)) }}
{{- end }}
{{- range $hook := $hooks }}
{{- $isDrain := hasPrefix "pre-" $hook }}
{{- /* The weight puts the Job before that of a cluster file, whose failure would skip later hooks. */}}
{{- $annotations := dict "helm.sh/hook" $hook "helm.sh/hook-weight" "-1" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
---
apiVersion: batch/v1
kind: Job
{{ include "klamm.metadata" (dict "root" $ "suffix" $hook "annotations" $annotations) }}
spec:
  {{- /* A refusal to drain is final. Unregistering can fail briefly, because the same upgrade may restart the controllers. */}}
  backoffLimit: {{ $isDrain | ternary 0 3 }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- merge (dict "app.kubernetes.io/component" "scale-down") (include "klamm.selector" $ | fromYaml) ($own.podLabels | default dict) $values.commonLabels | toYaml | nindent 8 }}
      annotations: {{- $own.podAnnotations | default dict | toYaml | nindent 8 }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "klamm.serviceAccount" $ }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext: {{- toYaml $values.podSecurityContext | nindent 8 }}
      {{- range $key, $value := merge (pick $values.brokers "nodeSelector" "tolerations") (pick $values "imagePullSecrets" "priorityClassName") }}
      {{- if $value }}
      {{- dict $key $value | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      containers:
        - name: scale-down
          {{- pick $node "image" "imagePullPolicy" "terminationMessagePolicy" "securityContext" | toYaml | nindent 10 }}
          command: {{- list "bash" "-c" ($.Files.Get "files/jobs/scale-down.sh") "scale-down.sh" ($isDrain | ternary "drain" "unregister") | toYaml | nindent 12 }}
            {{- range $own.options }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: BROKER_COUNT, value: {{ quote $count }}}
            - {name: IS_LOWERED, value: {{ and $isLowered (hasSuffix "-upgrade" $hook) | quote }}}
            - {name: BOOTSTRAP_SERVERS, value: {{ join "," $servers | quote }}}
            - {name: POD_PREFIX, value: {{ $name }}-broker-}
            {{- range $node.env }}
            {{- if has .name (list "POD_DOMAIN" "TLS_CLIENT_AUTH" "NODE_USER" "SCRAM_MECHANISMS") }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
          resources: {{- $own.resources | default $values.controllers.resources | toYaml | nindent 12 }}
          volumeMounts: {{- include "klamm.nodeMounts" $values | nindent 12 }}
      volumes: {{- include "klamm.nodeVolumes" $context | nindent 8 }}
{{- end }}
