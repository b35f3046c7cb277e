# Three Martlets with JetStream, for the NATS Helm chart 2.14.2. See ../kubernetes.md.
config:
  cluster:
    enabled: true
    replicas: 3
  jetstream:
    enabled: true
    fileStore:
      pvc:
        size: 10Gi
      maxSize: 6Gi  # leaves room for indexes and the Raft log
    memoryStore:
      enabled: true
      maxSize: 256Mi
    merge:
      confirm_stores: true  # a pod with an empty or copied volume waits instead of serving
  merge:
    accounts:
      APP:
        jetstream: enabled
        users: [{user: app, password: << $APP_PASSWORD >>}]
      SYS:  # needed to remove a server
        users: [{user: admin, password: << $ADMIN_PASSWORD >>}]
    system_account: SYS

container:
  image:
    repository: registry.example.com/martlet
    tag: 0.5.0
  env:
    APP_PASSWORD:
      valueFrom:
        secretKeyRef: {name: nats-passwords, key: app}
    ADMIN_PASSWORD:
      valueFrom:
        secretKeyRef: {name: nats-passwords, key: admin}
  resources:
    requests: {cpu: 2, memory: 2Gi}
    limits: {cpu: 2, memory: 2Gi}

podTemplate:
  topologySpreadConstraints:
    kubernetes.io/hostname:
      maxSkew: 1
      whenUnsatisfiable: DoNotSchedule
