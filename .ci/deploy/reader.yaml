# A pod from which "kubectl cp" copies the results. That command needs tar, which the image of ticketsim lacks.
apiVersion: v1
kind: Pod
metadata:
  name: reader
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1 # as process 1, sleep ignores SIGTERM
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
        - {name: findings, mountPath: /findings, readOnly: true}
  volumes:
    - name: findings
      persistentVolumeClaim: {claimName: findings}
