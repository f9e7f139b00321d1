# A lock server for experiments and tests: three nodes in one process. State is in memory only, so a restart loses all
# locks and resets the fencing tokens.
#
#   kubectl create secret generic ticketd-credential --from-file=credential=FILE
#   kubectl apply -f cmd/deploy/ticketd.yaml
#   kubectl attach -i deployment/ticketd      # then type: lead 1, lead none, status
#
# The credential crosses the network in the clear, unless the nodes speak TLS (--tls-cert and --tls-key).
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ticketd
spec:
  # Two pods would be independent servers that issue the same fencing tokens.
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
            - --listen=0.0.0.0:7001,0.0.0.0:7002,0.0.0.0:7003
            - --advertise=ticketd:7001,ticketd:7002,ticketd:7003
            - --credential-file=/etc/ticketing/credential
          stdin: true
          readinessProbe:
            tcpSocket: {port: 7001}
          resources:
            limits: {cpu: "2", memory: 256Mi}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: credential, mountPath: /etc/ticketing, readOnly: true}
      volumes:
        - name: credential
          secret: {secretName: ticketd-credential, defaultMode: 0440}
---
apiVersion: v1
kind: Service
metadata:
  name: ticketd
spec:
  selector: {app: ticketd}
  ports:
    - {name: node-0, port: 7001}
    - {name: node-1, port: 7002}
    - {name: node-2, port: 7003}
