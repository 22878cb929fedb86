{{- /*
The Secrets are created once, and only where Helm can see that they do not exist. As hooks they are
not part of the release, so no upgrade, rollback or uninstall replaces a CA or restores a revoked token.
*/}}
{{- $certs := include "drystone.certs" . }}
{{- $isWanted := and .Release.IsInstall (not .Values.existingSecret) (include "drystone.hasCluster" .) }}
{{- if and $isWanted (not (lookup "v1" "Secret" .Release.Namespace $certs)) }}
{{- $ca := genCAWithKey "drystone CA" 7300 (genPrivateKey "ecdsa") }}
{{- $admin := randAlphaNum 43 }}
{{- $metrics := randAlphaNum 43 }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "drystone.name" . }}-tokens
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{ include "drystone.label" . }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-weight: "-1"
stringData:
  admin: {{ quote $admin }}
  metrics: {{ quote $metrics }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $certs }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{ include "drystone.label" . }}
  annotations:
    helm.sh/hook: pre-install
stringData:
  ca.pem: {{ quote $ca.Cert }}
  ca.key: {{ quote $ca.Key }}
  tokens: |
    admin admin sha256:{{ sha256sum $admin }}
    prometheus metrics sha256:{{ sha256sum $metrics }}
{{- end }}
