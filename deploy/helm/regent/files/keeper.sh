#!/bin/sh
# Runs beside each member, and types the commands that a person would.
#
#   keeper.sh prepare    writes the server's settings. Pod 0 begins the cluster; all others wait for a token
#   keeper.sh keep       keeps the settings up to date. Beside the leader, it also renews the token, starts the archive,
#                        and removes members above the number of replicas. When the StatefulSet shrinks, it removes its own member
#
# The token is in the Secret RELEASE-join. Once it is there, a pod without data joins, and never begins another cluster.
# Volumes outlive their pods, so both steps put the data of a removed member aside, and the pod joins again.
set -u
volume=/var/lib/regent
account=/var/run/secrets/kubernetes.io/serviceaccount
secret=api/v1/namespaces/$NAMESPACE/secrets/$RELEASE-join
site=/etc/regent/archive/site.archive
case $KUBERNETES_SERVICE_HOST in *:*) server=[$KUBERNETES_SERVICE_HOST] ;; *) server=$KUBERNETES_SERVICE_HOST ;; esac

kubernetes() { # path option...
  path=$1
  shift
  echo "Authorization: Bearer $(cat $account/token)" >/run/regent/authorization # not in the list of processes
  curl -fsS --max-time 10 --cacert $account/ca.crt -H @/run/regent/authorization "$@" "https://$server:$KUBERNETES_SERVICE_PORT/$path"
}
member() { curl -fsS --max-time 30 --unix-socket /run/regent/control.sock -X "$1" "http://regent/$2"; }
text_of() { sed -n "s/.*\"$1\": *\"\([^\"]*\)\".*/\1/p"; }
replace() { cat >"$1.new" && mv "$1.new" "$1"; }

# Kubernetes leaves the number out if it is 0. Stopping all pods removes no member.
is_surplus() { # pod
  replicas=$(kubernetes "apis/apps/v1/namespaces/$NAMESPACE/statefulsets/$RELEASE/scale" | tr -d ' \n' | sed -n 's/.*"spec":{"replicas":\([0-9]*\).*/\1/p')
  [ "${replicas:-0}" -gt 0 ] && [ "${1##*-}" -ge "$replicas" ]
}

write_settings() {
  answer=$(kubernetes "$secret") || return 1
  target=$(echo "$answer" | text_of target | base64 -d)
  [ -n "$target" ] || [ "${POD##*-}" = 0 ] || return 1
  echo "$target" | replace /run/regent/join
  {
    cat /etc/regent/chart/settings.yaml
    printf '\nname: %s\n' "$POD"
    echo "initial-advertise-peer-urls: https://$POD.$DOMAIN:2380"
    echo "advertise-client-urls: https://$POD.$DOMAIN:2379"
    if [ -n "$target" ]; then echo 'join: "@/run/regent/join"'; else echo 'self-healing: true'; fi
  } | replace /run/regent/settings.yaml
}

# After write_settings. A server that still runs holds the lock; it ends by itself when it learns of the removal.
put_removed_data_aside() {
  [ -e $volume/data/member/removed ] && [ -n "$target" ] && ! is_surplus "$POD" || return 0
  rm -rf $volume/removed
  flock -n $volume/data/member/lock mv $volume/data $volume/removed &&
    echo "this pod was removed from the cluster, and joins again. Its former data is in $volume/removed"
}

# A token leads to the member that has issued it, and lasts for an hour.
renew_token() {
  now=$(date +%s)
  [ "${target%%.*}" != "$POD" ] || [ $((now - renewed)) -gt 1200 ] || return 0
  target=$(member POST 'token?format=json' | text_of join)
  [ -n "$target" ] || return 0
  echo "{\"stringData\": {\"target\": \"$target\"}}" |
    kubernetes "$secret" -o /dev/null -X PATCH -H 'Content-Type: application/merge-patch+json' --data @- && renewed=$now
}

# After write_settings. With archive.restore, the next container restores this file if it exists.
offer_restore() {
  rm -f /run/regent/restore.archive
  [ -e $site ] && [ -z "$target" ] && [ ! -e $volume/data/member ] || return 0
  cat $site >/run/regent/restore.archive
}

# Repeating a start is harmless, and a changed Secret replaces the credentials. The server's answer goes to the log.
start_archive() {
  [ -e $site ] && wanted=$(cat $site) && [ "$wanted" != "$archived" ] || return 0
  curl -sS --fail-with-body --max-time 60 --unix-socket /run/regent/control.sock --data-binary @$site http://regent/archive/start &&
    archived=$wanted
}

# The members that are listed in the status, with the highest number first.
members() { member GET status | sed -n "s/^  \($RELEASE-[0-9]*\) .*/\1/p" | sed 's/.*-//' | sort -rn | sed "s/^/$RELEASE-/"; }
leads() { curl -fs --max-time 10 http://127.0.0.1:2381/metrics | grep -q '^etcd_server_is_leader 1'; }

leave() {
  while is_surplus "$POD" && members | grep -qx "$POD"; do
    if member POST "remove?node=$POD&timeout=20s&yes"; then
      touch $volume/data/member/removed # a spare does not record it, and a member may be stopped before it does
      break
    fi
    sleep 1
  done
  exit 0
}

if [ "$1" = prepare ]; then
  until write_settings; do sleep 1; done
  put_removed_data_aside
  offer_restore
  exit
fi

trap leave TERM
renewed=0
archived=
while true; do
  if write_settings && put_removed_data_aside && leads; then
    renew_token
    last=$(members | head -n 1)
    if [ -n "$last" ] && is_surplus "$last"; then member POST "remove?node=$last&timeout=20s&yes"; fi
    start_archive
  fi
  sleep 5 &
  wait $!
done
