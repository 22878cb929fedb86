# Restores a backup from standard input into a new volume for the pod drystone-0.
# docs/operate/deploy.md has the steps. Keep the claim equal to the template in kubernetes.yaml.

apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-drystone-0
  labels:
    app.kubernetes.io/name: drystone
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 10Gi
---
apiVersion: v1
kind: Pod
metadata:
  name: drystone-restore
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: restore
      image: localhost/drystone:VERSION
      args: [restore, "-", --dir=/var/lib/drystone/data]
      stdin: true
      stdinOnce: true
      resources:
        requests:
          memory: 2Gi
        limits:
          memory: 2Gi
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
      volumeMounts:
        - name: data
          mountPath: /var/lib/drystone
  volumes:
    - name: data
      persistentVolumeClaim:
        claimName: data-drystone-0
