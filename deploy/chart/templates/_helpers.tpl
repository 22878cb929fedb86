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

{{/* The value of --client-ca in extraArgs, or nothing. */}}
{{- define "drystone.clientCA" -}}
{{- $flag := join "\n" .Values.extraArgs | regexFind "(?m)^--client-ca[=\n].+" -}}
{{ regexReplaceAll "^--client-ca[=\n]" $flag "" }}
{{- end }}

{{/* The user's affinity, with the rule of separateMachines added. */}}
{{- define "drystone.affinity" -}}
{{- $affinity := deepCopy (.Values.affinity | default dict) }}
{{- if .Values.separateMachines }}
{{- $kind := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $selector := dict "matchLabels" (include "drystone.label" . | fromYaml) }}
{{- $rule := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
{{- $anti := get $affinity "podAntiAffinity" | default dict }}
{{- $_ := set $anti $kind (append (get $anti $kind | default list) $rule) }}
{{- $_ := set $affinity "podAntiAffinity" $anti }}
{{- end }}
{{- with $affinity }}{{ toYaml . }}{{ end }}
{{- end }}

{{/* A size in bytes. Kubernetes may store a size in another unit than it was given in. */}}
{{- define "drystone.bytes" -}}
{{- $unit := regexFind "[A-Za-z]*$" . }}
{{- $factor := 1.0 }}
{{- $power := dict "k" 1 "K" 1 "M" 2 "G" 3 "T" 4 "P" 5 }}
{{- range until (get $power (trimSuffix "i" $unit) | default 0 | int) }}
{{- $factor = mulf $factor (ternary 1024 1000 (hasSuffix "i" $unit)) }}
{{- end }}
{{- if eq $unit "m" }}{{ $factor = 0.001 }}{{ end -}}
{{ mulf (trimSuffix $unit .) $factor | floor | int64 }}
{{- end }}
