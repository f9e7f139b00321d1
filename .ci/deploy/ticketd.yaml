# A lock server for experiments and tests, with three nodes in one process. State is kept only in memory, so a restart
# loses all locks. Fencing tokens are initialized from the clock, so they keep increasing across restarts.
#
#   kubectl create secret generic ticketd-secret --from-file=secret=FILE
#   kubectl apply -f .ci/deploy/ticketd.yaml
#   kubectl attach -i deployment/ticketd      # then type: lead 1, lead none, status
#
# A weak secret can be guessed from the handshake, unless the nodes speak TLS (--tls-cert and --tls-key).
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ticketd
spec:
  # Two pods would be independent servers that grant the same locks.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: ticketd}
  template:
    metadata:
      labels: {app: ticketd}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: ticketd
          image: ticketing/ticketd:dev
          args:
            - --listen=0.0.0.0:5225,0.0.0.0:5226,0.0.0.0:5227
            - --advertise=ticketd:5225,ticketd:5226,ticketd:5227
            - --secret-file=/etc/ticketing/secret
          stdin: true
          readinessProbe:
            tcpSocket: {port: 5225}
          resources:
            limits: {cpu: "2", memory: 256Mi}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: secret, mountPath: /etc/ticketing, readOnly: true}
      volumes:
        - name: secret
          secret: {secretName: ticketd-secret, defaultMode: 0440}
---
apiVersion: v1
kind: Service
metadata:
  name: ticketd
spec:
  selector: {app: ticketd}
  ports:
    - {name: node-0, port: 5225}
    - {name: node-1, port: 5226}
    - {name: node-2, port: 5227}
