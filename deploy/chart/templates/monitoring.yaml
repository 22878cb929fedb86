{{- $name := include "drystone.name" . }}
{{- with .Values.serviceMonitor }}
{{- if .enabled }}
{{- if and $.Values.existingSecret (not .tokenSecret) }}
{{- fail "With existingSecret, set serviceMonitor.tokenSecret to a Secret whose key \"metrics\" has a token of that role." }}
{{- end }}
{{- $labels := merge (dict "app.kubernetes.io/name" $name) .labels }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ toJson $labels }}
spec:
  # This Service also has the pods that are not ready.
  selector:
    matchLabels:
      {{ include "drystone.label" $ }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: https
      scheme: https
      tlsConfig:
        serverName: {{ $name }}
        ca:
          secret: {name: {{ include "drystone.certs" $ | quote }}, key: ca.pem}
      authorization:
        credentials: {name: {{ .tokenSecret | default (print $name "-tokens") | quote }}, key: metrics}
{{- if .alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ toJson $labels }}
spec: {{- $.Files.Get "alerts.yml" | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
