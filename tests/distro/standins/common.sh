# shellcheck shell=bash disable=SC2034  # the stand-ins use the variables
# What the stand-ins for the distributions share: command lines of the real programs, with certificates from kubeadm.
set -euo pipefail
PATH=$PATH:/mnt/bin
pki=/etc/kubernetes/pki
etcd_url=https://localhost:2379
etcd=(/mnt/bin/etcd --listen-client-urls=https://0.0.0.0:2379 --listen-peer-urls=http://127.0.0.1:2380 "--advertise-client-urls=$etcd_url"
  "--cert-file=$pki/etcd/server.crt" "--key-file=$pki/etcd/server.key" "--trusted-ca-file=$pki/etcd/ca.crt")
on_etcd=("--etcd-servers=$etcd_url" "--etcd-cafile=$pki/etcd/ca.crt"
  "--etcd-certfile=$pki/apiserver-etcd-client.crt" "--etcd-keyfile=$pki/apiserver-etcd-client.key")
apiserver=(/mnt/bin/kube-apiserver "--service-cluster-ip-range=$(</etc/standin/services)" --authorization-mode=RBAC
  "--tls-cert-file=$pki/apiserver.crt" "--tls-private-key-file=$pki/apiserver.key" "--client-ca-file=$pki/client-ca.crt"
  "--service-account-key-file=$pki/serviceaccount.key" "--service-account-signing-key-file=$pki/serviceaccount.key"
  --service-account-issuer=https://kubernetes.default.svc)
first_store=$(</etc/standin/store) # etcd or kine

unknown() { echo "$0: this stand-in does not know \"$*\"" >&2; exit 2; }

# Prints the value of a key in a YAML file, without the brackets of a list.
setting() { # file key
  [[ ! -e $1 ]] || sed -n "s/^ *$2: //p" "$1" | tr -d '[]'
}

save_etcd() { # file
  mkdir -p "$(dirname "$1")"
  etcdctl --endpoints=$etcd_url --cacert=$pki/etcd/ca.crt --cert=$pki/apiserver-etcd-client.crt --key=$pki/apiserver-etcd-client.key snapshot save "$1"
}

# The database is DIRECTORY/db/state.db.
start_kine() { # directory socket
  mkdir -p "$1" "$(dirname "$2")"
  env --chdir="$1" kine --listen-address="unix://$2" --metrics-bind-address=0 &
  until etcdctl --endpoints="unix://$2" get /registry/health; do sleep 1; done
}

# Prints the API server's flags for the external datastore of k3s or RKE2.
datastore_flags() { # file
  [[ ! -e $1 ]] || sed -n 's/^datastore-endpoint: /--etcd-servers=/p; s/^datastore-\(.*file\): /--etcd-\1=/p' "$1"
}
