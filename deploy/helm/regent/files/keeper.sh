#!/bin/sh
# Runs beside each member, and types the commands that a person would.
#
#   keeper.sh prepare    writes the server's settings. Pod 0 begins the cluster; all others wait for a token.
#                        With the further word "restore", a new cluster gets the data of the archive
#   keeper.sh keep       keeps the settings up to date. Beside the leader, it also renews the token, starts the archive,
#                        and removes members above the number of replicas. When the StatefulSet shrinks, it removes its own member
#
# The token is in the Secret RELEASE-join. Once it is there, a pod without data joins, and never begins another cluster.
# Volumes outlive their pods, so both steps put the data of a removed member aside, and the pod joins again.
#
# A new, empty cluster must not serve in place of the data in its archive. So it is "held": it has no client port, is not ready
# and issues no token, until the server has started the archive. The server refuses that if the archive has another cluster's data.
set -u
volume=/var/lib/regent
account=/var/run/secrets/kubernetes.io/serviceaccount
secret=api/v1/namespaces/$NAMESPACE/secrets/$RELEASE-join
site=/etc/regent/archive/site.archive
held=$volume/held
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

chart_settings() {
  if [ -e $held ]; then
    sed -e '/^"listen-client-http-urls":/d' -e 's|^\("listen-client-urls":\).*|\1 "unix:///run/regent/held.sock"|' \
      -e '/^"listen-metrics-urls":/s/0\.0\.0\.0/127.0.0.1/' /etc/regent/chart/settings.yaml
  else
    cat /etc/regent/chart/settings.yaml
  fi
}

write_settings() {
  answer=$(kubernetes "$secret") || return 1
  target=$(echo "$answer" | text_of target | base64 -d)
  [ -n "$target" ] || [ "${POD##*-}" = 0 ] || return 1
  echo "$target" | replace /run/regent/join
  {
    chart_settings
    printf '\nname: %s\n' "$POD"
    echo "initial-advertise-peer-urls: https://$POD.$DOMAIN:2380"
    echo "advertise-client-urls: https://$POD.$DOMAIN:2379"
    if [ -n "$target" ]; then echo 'join: "@/run/regent/join"'; else echo 'self-healing: true'; fi
  } | replace /run/regent/settings.yaml
}

put_data_aside() {
  rm -rf $volume/removed
  flock -n $volume/data/member/lock mv $volume/data $volume/removed
}

# After write_settings. A server that still runs holds the lock; it ends by itself when it learns of the removal.
put_removed_data_aside() {
  [ -e $volume/data/member/removed ] && [ -n "$target" ] && ! is_surplus "$POD" || return 0
  put_data_aside && echo "this pod was removed from the cluster, and joins again. Its former data is in $volume/removed"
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

# After write_settings. With archive.restore, the next container restores restore.archive if that file exists.
restore_or_hold() { # [restore]
  rm -f /run/regent/restore.archive
  if [ -n "$target" ] || [ ! -e $site ]; then
    rm -f $held
  elif [ "$1" = restore ]; then
    if [ -e $held ] && [ -e $volume/data/member ]; then put_data_aside || return; fi
    rm -f $held
    [ -e $volume/data/member ] || cat $site >/run/regent/restore.archive
  else
    [ -e $volume/data/member ] || touch $held
  fi
}

# Repeating a start is harmless, and a changed Secret replaces the credentials. The server's answer goes to the log.
start_archive() {
  [ -e $site ] && wanted=$(cat $site) && [ "$wanted" != "$archived" ] || return 0
  curl -sS --fail-with-body --max-time 60 --unix-socket /run/regent/control.sock --data-binary @$site http://regent/archive/start &&
    archived=$wanted
}

# The server opens its ports only when it starts, so the pod is replaced.
end_hold() {
  if ! start_archive; then
    echo "this new cluster is empty, and serves no client until its archive starts. To restore the archive's data instead," \
      "upgrade the release with --set archive.restore=true, and delete the pod $POD"
    return
  fi
  rm -f $held
  write_settings
  until kubernetes "api/v1/namespaces/$NAMESPACE/pods/$POD" -o /dev/null -X DELETE; do sleep 1; done
  while true; do pause; done
}

# Unlike a plain sleep, this lets the shell handle a signal at once.
pause() {
  sleep 5 &
  wait $!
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
  trap 'exit 1' TERM # the first process of a container ignores signals that it does not handle
  until write_settings; do sleep 1; done
  put_removed_data_aside
  restore_or_hold "${2-}" && write_settings
  exit
fi

trap leave TERM
renewed=0
archived=
while true; do
  if [ -e $held ]; then
    leads && end_hold
  elif write_settings && put_removed_data_aside && leads; then
    renew_token
    last=$(members | head -n 1)
    if [ -n "$last" ] && is_surplus "$last"; then member POST "remove?node=$last&timeout=20s&yes"; fi
    start_archive
  fi
  pause
done
