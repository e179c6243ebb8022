apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cartwheel
spec:
  template:
    spec:
      containers:
        - name: store
          env:
            - {name: CARTWHEELD_TLS_CA, value: /tls/ca.crt}
            - {name: CARTWHEELD_TLS_CERT, value: /tls/tls.crt}
            - {name: CARTWHEELD_TLS_KEY, value: /tls/tls.key}
            - {name: CARTWHEELD_TLS_PEER_NAMES, value: node}
            - {name: CARTWHEELD_TLS_ADMIN_NAMES, value: ops}
          volumeMounts:
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: cartwheel-tls, defaultMode: 0440}
