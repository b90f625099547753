apiVersion: v1
kind: Service
{{ include "klamm.metadata" (dict "root" . "suffix" "headless") }}
spec:
  clusterIP: None
  # Nodes must resolve each other to become ready, and during a controlled shutdown.
  publishNotReadyAddresses: true
  selector: {{- include "klamm.selector" . | nindent 4 }}
  ports:
    - {name: tcp-client, port: 9092}
    - {name: tcp-controller, port: 9093}
    - {name: tcp-internal, port: 9094}
    - {name: http-metrics, port: 9404}
---
apiVersion: v1
kind: Service
{{ include "klamm.metadata" (dict "root" . "annotations" .Values.service.annotations) }}
spec:
  selector: {{- include "klamm.selector" . | nindent 4 }}
    app.kubernetes.io/component: broker
  ports:
    - {name: tcp-client, port: 9092, targetPort: client}
