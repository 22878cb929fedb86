{{/* The name of all objects. A StatefulSet's name has at most 52 characters. */}}
{{- define "drystone.name" -}}
{{- if contains "drystone" .Release.Name -}}
{{ .Release.Name | trunc 52 | trimSuffix "-" }}
{{- else -}}
{{ .Release.Name | trunc 43 | trimSuffix "-" }}-drystone
{{- end }}
{{- end }}

{{/* The only label in selectors, which cannot change. It tells two releases apart. */}}
{{- define "drystone.label" -}}
app.kubernetes.io/name: {{ include "drystone.name" . }}
{{- end }}

{{- define "drystone.certs" -}}
{{ .Values.existingSecret | default (printf "%s-certs" (include "drystone.name" .)) }}
{{- end }}

{{/* Not empty if Helm can look objects up. In a cluster, even an empty list has a kind. */}}
{{- define "drystone.hasCluster" -}}
{{ get (lookup "v1" "Service" .Release.Namespace "") "kind" }}
{{- end }}

{{- define "drystone.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .class }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests:
    storage: {{ .size }}
{{- end }}

{{/* A name as pods of this namespace, of other namespaces and of other domains write it. */}}
{{- define "drystone.hostnames" -}}
- --hostname={{ .name }}
- --hostname={{ .name }}.$(POD_NAMESPACE)
- --hostname={{ .name }}.$(POD_NAMESPACE).svc
- --hostname={{ .name }}.$(POD_NAMESPACE).svc.{{ .domain }}
{{- end }}
