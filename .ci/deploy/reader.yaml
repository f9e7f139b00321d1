# A helper pod for copying and removing results. The ticketsim image includes neither tar nor rm.
apiVersion: v1
kind: Pod
metadata:
  name: reader
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1 # sleep ignores SIGTERM when running as PID 1
  automountServiceAccountToken: false
  securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: reader
      image: docker.io/library/busybox:1.37
      command: [sleep, "3600"]
      resources:
        limits: {cpu: 500m, memory: 64Mi}
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      volumeMounts:
        - {name: findings, mountPath: /findings}
  volumes:
    - name: findings
      persistentVolumeClaim: {claimName: findings}
