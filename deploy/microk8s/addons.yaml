microk8s-addons:
  description: Regent for MicroK8s
  addons:
    - name: regent
      description: Keeps the cluster's data in Regent instead of dqlite
      version: "0.4.0"
      check_status: ${SNAP_COMMON}/regent/enabled
      confinement: classic
      supported_architectures: [amd64, arm64]
