image: example.com:5000/drystone@sha256:0000000000000000000000000000000000000000000000000000000000000000
imagePullSecrets: [{name: registry}]
replicas: 5
founders: [0, 1, 4]
holdUpgrades: true
stopWaitMinutes: 10
storage: {size: 1Ti, class: fast}
backup: {enabled: true, class: slow}
redis: {enabled: true}
existingSecret: mine
extraArgs: ["--client-ca=/etc/drystone/certs/clients.pem", "--hostname=a: b #c"]
clusterDomain: example.org
affinity:
  nodeAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - {weight: 1, preference: {matchExpressions: [{key: disk, operator: Exists}]}}
topologySpreadConstraints:
  - {topologyKey: rack, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {}}
nodeSelector: {disk: ssd}
tolerations: [{key: store, operator: Exists}]
priorityClassName: system-cluster-critical
podAnnotations: {example.com/port: "12380"}
podLabels: {team: jobs, app.kubernetes.io/name: ignored}
podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}
separateMachines: true
updateStrategy: OnDelete
extraVolumes: [{name: web, secret: {secretName: web-tls, defaultMode: 0440}}]
extraVolumeMounts: [{name: web, mountPath: /etc/drystone/web, readOnly: true}]
enabled: true
