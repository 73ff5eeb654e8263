# The static program, for RHEL, SUSE and their relatives. deploy/release provides the files and the version.
Name: regent
Version: %{regent_version}
Release: 1
Summary: Key-value server with etcd's API, for Kubernetes
License: Apache-2.0
AutoReqProv: no
Requires(post): systemd
Recommends: ca-certificates

%description
Regent stores the state of a Kubernetes cluster and serves etcd's v3 API. A
cluster of Regent nodes replaces lost voters by itself. Start one with "regent
init", and add machines with "regent join".

%files
%defattr(-,root,root,-)
/usr/bin/regent
/usr/lib/systemd/system/regent.service
/usr/share/bash-completion/completions/regent
/usr/share/doc/regent
/usr/share/fish/vendor_completions.d/regent.fish
/usr/share/man/man1/regent.1.gz
/usr/share/zsh/site-functions/_regent

%post
# As with the Debian package, an installation starts nothing, and an upgrade restarts a service that runs.
set -e
if grep -Eqs '^ExecStart=/(usr/local|opt|var)/' /etc/systemd/system/regent.service; then
  echo "regent: THE SERVICE DOES NOT RUN THIS PACKAGE'S PROGRAM. To change that, delete /etc/systemd/system/regent.service" >&2
  echo "regent: and the program that it names. Then run: systemctl reenable regent && systemctl restart regent" >&2
fi
systemd-sysusers --inline 'u regent - Regent /var/lib/regent'
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload
if [ "$1" -gt 1 ]; then timeout 60 systemctl try-restart regent.service || [ $? = 124 ]; fi

%preun
if grep -Eqs '^ExecStart=/(usr/local|opt|var)/' /etc/systemd/system/regent.service; then exit 0; fi # the service is not the package's
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then systemctl disable --now regent.service; fi

%postun
# The data, the settings and the user stay.
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
