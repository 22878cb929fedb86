# Restores a moment from the continuous backup of the pod drystone-0 into a new volume for it.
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
  name: drystone-rewind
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
      args: [restore, "SUBFOLDER", "--before=MOMENT", --dir=/var/lib/drystone/data]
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
        - name: backup
          mountPath: /var/backups/drystone
          readOnly: true
  volumes:
    - name: data
      persistentVolumeClaim:
        claimName: data-drystone-0
    - name: backup
      persistentVolumeClaim:
        claimName: backup-drystone-0
