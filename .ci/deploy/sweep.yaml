# A nightly sweep split into eight shards. Each shard has its own directory on the volume and starts at a random seed.
# A pod exits with status 1 if it finds a violation. In the morning, a second job writes a report on the directories.
# See README.md for how to build the image, start a sweep and get the report.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: findings
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 1Gi}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: sweep
spec:
  schedule: "0 22 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 43200 # 12 h; under Forbid, a job that is stuck would suppress every later sweep
      completionMode: Indexed
      completions: 8 # must equal JOB_COMPLETIONS below
      parallelism: 8
      backoffLimitPerIndex: 0 # a failed shard is not retried, and the others continue
      podFailurePolicy:
        rules: # an evicted pod is replaced and continues its sweep
          - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: ticketsim
              image: ticketing/ticketsim:dev
              args: [sweep, --for=6h, --night=$(JOB_UID), --out=/findings/shard-$(JOB_COMPLETION_INDEX)]
              env:
                - {name: JOB_COMPLETIONS, value: "8"}
                - name: JOB_UID # each job is one nightly run
                  valueFrom: {fieldRef: {fieldPath: "metadata.labels['batch.kubernetes.io/controller-uid']"}}
              resources:
                requests: {cpu: "2", memory: 2Gi}
                limits: {cpu: "4", memory: 6Gi} # one worker process per CPU, each with a heap of up to 1 GiB
              securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
              volumeMounts:
                - {name: findings, mountPath: /findings}
          volumes:
            - name: findings
              persistentVolumeClaim: {claimName: findings}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: sweep-report
spec:
  schedule: "30 4 * * *"
  timeZone: Etc/UTC
  jobTemplate:
    spec:
      activeDeadlineSeconds: 3600
      backoffLimit: 0 # a retry would produce the same report
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: ticketsim
              image: ticketing/ticketsim:dev
              workingDir: /
              args: [report, findings] # a relative path, so that the report's commands also work on a downloaded copy
              resources:
                limits: {cpu: "1", memory: 2Gi}
              securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
              volumeMounts:
                - {name: findings, mountPath: /findings}
          volumes:
            - name: findings
              persistentVolumeClaim: {claimName: findings}
