{{- $name := include "drystone.name" . }}
{{- $label := include "drystone.label" . }}
{{- $domain := .Values.clusterDomain }}
{{- $clientCA := include "drystone.clientCA" . }}
{{- $founders := list }}
{{- range .Values.founders }}
{{- $founders = append $founders (printf "%s-%d.%s-peers.$(POD_NAMESPACE).svc:12379" $name (int .) $name) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{ $label }}
spec:
  # Further pods join by themselves. Before you lower the number, remove their members.
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
  # No node becomes ready alone, so all must start together, also after all have stopped.
  podManagementPolicy: Parallel
  # An update may delete a second pod while one is down, and it ignores the PodDisruptionBudget.
  # DRYSTONE_STOP_WAIT keeps the majority then.
  updateStrategy:
    type: {{ .Values.updateStrategy | default "RollingUpdate" }}
  selector:
    matchLabels:
      {{ $label }}
  template:
    metadata:
      labels:
        {{ $label }}
        {{- with omit .Values.podLabels "app.kubernetes.io/name" }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      # The Service would add variables such as DRYSTONE_PORT, which look like settings.
      enableServiceLinks: false
      # Longer than DRYSTONE_STOP_WAIT.
      terminationGracePeriodSeconds: {{ mul .Values.stopWaitMinutes 60 | add 30 }}
      {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- with get $.Values $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- with include "drystone.affinity" . }}
      affinity: {{- . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- with .Values.topologySpreadConstraints }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        # A hard rule would strand the pods whose volumes are bound to one machine, once there is a second.
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          nodeTaintsPolicy: Honor
          labelSelector: {matchLabels: { {{- $label -}} }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: { {{- $label -}} }}
        {{- end }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      containers:
        - name: drystone
          image: {{ toYaml .Values.image }}
          {{- with .Values.imagePullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          args:
            - serve
            # The pods in --cluster are the founders, nodes 1 to 3. The others join under their names.
            - --id=auto
            - --name=$(POD_NAME)
            - --cluster={{ join "," $founders }}
            # After a restart, the pod's name may still resolve to its previous address.
            - --peer=0.0.0.0:12379
            - --http=0.0.0.0:12380
            {{- if .Values.redis.enabled }}
            - --resp=0.0.0.0:6379
            {{- end }}
            - --certs=/etc/drystone/certs
            # Below the root of the volume, which belongs to root and may contain lost+found.
            - --dir=/var/lib/drystone/data
            {{- if .Values.backup.enabled }}
            - --backup-to=/var/backups/drystone
            {{- end }}
            # The names of both Services, and of the pod. Add the name of an Ingress or load balancer.
            {{- range list $name (print $name "-peers") (print "$(POD_NAME)." $name "-peers") }}
            {{- include "drystone.hostnames" (dict "name" . "domain" $domain) | nindent 12 }}
            {{- end }}
            - --log-format=json
            {{- range .Values.extraArgs }}
            - {{ toJson . }}
            {{- end }}
          # An older image ignores a variable that it lacks, but would not start with the flag.
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # At a stop, a voter serves until a majority is available without it, for this long at most.
            - name: DRYSTONE_STOP_WAIT
              value: {{ .Values.stopWaitMinutes }}m
            {{- if .Values.holdUpgrades }}
            - name: DRYSTONE_HOLD_UPGRADES
              value: "true"
            {{- end }}
            {{- with $clientCA }}
            # With these, the readiness probe shows the node's own certificate.
            - {name: DRYSTONE_CERTS, value: /etc/drystone/certs}
            - {name: DRYSTONE_CLIENT_CA, value: {{ quote . }}}
            {{- end }}
          ports:
            - {name: peer, containerPort: 12379}
            - {name: https, containerPort: 12380}
            {{- if .Values.redis.enabled }}
            - {name: redis, containerPort: 6379}
            {{- end }}
          {{- /* The kubelet has no client certificate, so with --client-ca it cannot ask the node itself. */}}
          # /livez responds while the node loads its data or repairs itself, and without a leader.
          livenessProbe:
            {{- if $clientCA }}
            tcpSocket: {port: https}
            {{- else }}
            httpGet: {scheme: HTTPS, port: https, path: /livez}
            {{- end }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            {{- if $clientCA }}
            exec:
              command: [/usr/bin/drystone, status, --node, --timeout=2s]
            {{- else }}
            httpGet: {scheme: HTTPS, port: https, path: /readyz}
            {{- end }}
            periodSeconds: 2
            timeoutSeconds: {{ if $clientCA }}5{{ else }}2{{ end }}
            failureThreshold: 3
          # A new cluster limits its data to a quarter of the memory limit.
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: data, mountPath: /var/lib/drystone}
            {{- if .Values.backup.enabled }}
            - {name: backup, mountPath: /var/backups/drystone}
            {{- end }}
            # Without subPath, so that changes of the Secret reach the running node.
            - {name: certs, mountPath: /etc/drystone/certs, readOnly: true}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - name: certs
          secret:
            # It has the files of `drystone cert init`. Only `helm install` generates it.
            secretName: {{ include "drystone.certs" . | toYaml }}
            # Readable by fsGroup. A node refuses a key that all users can read, as by default.
            defaultMode: 0440
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {{- include "drystone.claim" .Values.storage | nindent 8 }}
    {{- if .Values.backup.enabled }}
    - metadata: {name: backup}
      spec: {{- include "drystone.claim" .Values.backup | nindent 8 }}
    {{- end }}
