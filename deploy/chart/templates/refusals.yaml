{{- /* This file renders nothing. It refuses a change that would harm the running cluster. */}}
{{- $name := include "drystone.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $replicas := int .Values.replicas }}
{{- $manual := "Nothing was changed. See docs/operate/kubernetes.md." }}
{{- $reuse := "Without --reuse-values, Helm forgets the values of earlier commands." }}

{{- $certs := include "drystone.certs" . }}
{{- if and .Release.IsUpgrade (include "drystone.hasCluster" .) (not (lookup "v1" "Secret" $namespace $certs)) }}
{{- fail (printf "The Secret %s does not exist, and an upgrade generates no new CA. Create it, or set existingSecret. %s %s" $certs $reuse $manual) }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- if ne (len .spec.volumeClaimTemplates) (ternary 2 1 $.Values.backup.enabled) }}
{{- fail (printf "Kubernetes cannot add or remove the backup's volume in the StatefulSet %s: follow \"Add the backup's volume\". %s %s" $name $reuse $manual) }}
{{- end }}

{{- range .spec.volumeClaimTemplates }}
{{- $value := ternary "backup" "storage" (eq .metadata.name "backup") }}
{{- $size := .spec.resources.requests.storage }}
{{- if ne (include "drystone.bytes" $size) (include "drystone.bytes" (get $.Values $value).size) }}
{{- fail (printf "Kubernetes cannot change %s.size, which is %s, in the StatefulSet %s: follow \"Enlarge the volumes\". %s %s" $value $size $name $reuse $manual) }}
{{- end }}
{{- end }}

{{- if $replicas }}
{{- range untilStep $replicas (int .spec.replicas) 1 }}
{{- $pod := printf "%s-%d" $name . }}
{{- range dig "status" "conditions" list (lookup "v1" "Pod" $namespace $pod) }}
{{- if and (eq .type "Ready") (eq .status "True") }}
{{- fail (printf "With %d replicas, the member %s would have no pod. Run \"drystone member remove %s\" first. %s %s" $replicas $pod $pod $reuse $manual) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- range until $replicas }}
{{- $pod := printf "%s-%d" $name . }}
{{- if dig "metadata" "labels" "drystone/offline" "" (lookup "v1" "Pod" $namespace $pod) }}
{{- fail (printf "The restore into %s has not succeeded, so the nodes might form an empty cluster. Run it again, or give up with \"kubectl delete pod %s\". %s" $pod $pod $manual) }}
{{- end }}
{{- end }}

{{- range .Values.founders }}
{{- if and $replicas (ge (int .) $replicas) }}
{{- fail (printf "With %d replicas, the founder %s-%d would have no pod. %s" $replicas $name (int .) $manual) }}
{{- end }}
{{- end }}
