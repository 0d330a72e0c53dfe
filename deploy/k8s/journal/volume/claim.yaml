# The storage class must support ReadWriteMany and file locks, as NFS 4 does.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: oncegate-journal
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 1Gi}
