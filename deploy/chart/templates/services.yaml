{{- $name := include "drystone.name" . -}}
# The pods' DNS names. A node is ready only after it has reached the others, so the names must
# resolve before that.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{ include "drystone.label" . }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{ include "drystone.label" . }}
  ports:
    - {name: peer, port: 12379, targetPort: peer}
    - {name: https, port: 12380, targetPort: https}
    {{- if .Values.redis.enabled }}
    - {name: redis, port: 6379, targetPort: redis}
    {{- end }}
---
# The address for clients. It leads to ready nodes only.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{ include "drystone.label" . }}
spec:
  selector:
    {{ include "drystone.label" . }}
  ports:
    - {name: https, port: 12380, targetPort: https}
    {{- if .Values.redis.enabled }}
    - {name: redis, port: 6379, targetPort: redis}
    {{- end }}
---
# Draining machines and evicting pods must leave a majority running.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{ include "drystone.label" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{ include "drystone.label" . }}
