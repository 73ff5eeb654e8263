# shellcheck shell=bash disable=SC2034  # the variables are for the scripts that include this file
# What the scripts for packages, images and releases share. They include it in the top directory.

# The results must not depend on the time, the language or the umask.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || stat --format=%Y LICENSE)}
export SOURCE_DATE_EPOCH TZ=UTC LC_COLLATE=C
unset LC_ALL # setting it instead would make ccache miss the results of other builds
umask 022

die() { echo "$0: $*" >&2; exit 1; }

own=$(dpkg --print-architecture)
native=build/package/server/regent

require_architectures() { # name...
  local name
  for name in "$@"; do
    [[ $name == "$own" || $name == arm64 ]] || die "this machine cannot build for \"$name\": name $own or arm64"
  done
}

# Sets `version`, the paths of the `dynamic` and the `static` program, and `strip`.
build_programs() { # architecture
  local preset=package
  require_architectures "$1"
  strip="strip"
  deploy/build package regent regent_static || die "the build failed"
  if [[ $1 != "$own" ]]; then
    preset=$1 strip=aarch64-linux-gnu-strip
    deploy/cross/sysroot "$1"
    deploy/build "$1" regent regent_static || die "the build for $1 failed"
  fi
  dynamic=build/$preset/server/regent static=build/$preset/server/regent-static
  version=$("$native" --version | awk 'NR == 1 {print $NF}')
}

# Copies a program of build_programs, and the licences and versions of all that it contains.
install_program() { # program folder folder-of-documents [further-file-of-debian...]
  mkdir -p "$2" "$3"
  "$strip" -o "$2/regent" "$1"
  chmod 755 "$2/regent"
  install -m 644 LICENSE "$3/copyright"
  xargs deploy/notices "$3/third-party" "${@:4}" <"$1.archives"
}

# The files of the deb and of the rpm.
install_package_files() { # program root folder-of-zsh
  local share=$2/usr/share
  install_program "$1" "$2/usr/bin" "$share/doc/regent"
  install -d "$2/usr/lib/systemd/system" "$share"/{man/man1,bash-completion/completions,"zsh/$3",fish/vendor_completions.d}
  sed 's#/usr/local/bin/regent#/usr/bin/regent#' deploy/systemd/regent.service >"$2/usr/lib/systemd/system/regent.service"
  "$native" --help-man | gzip -9n >"$share/man/man1/regent.1.gz"
  "$native" completion bash >"$share/bash-completion/completions/regent"
  "$native" completion zsh >"$share/zsh/$3/_regent"
  "$native" completion fish >"$share/fish/vendor_completions.d/regent.fish"
  install -m 644 deploy/systemd/regent.service.d/join.conf deploy/kubernetes/*.yaml "$share/doc/regent/"
}

# Prints a tar file that depends only on names, contents and the executable bit.
pack() { # folder name...
  tar --create --format=gnu --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner \
    --mode=u=rwX,go=rX,a-s --exclude=__pycache__ --directory "$@"
}

# Prints the tar.gz of a static program with its licences. The unpacked files remain in `folder`/`name`.
pack_program() { # program folder name
  install_program "$1" "$2/$3" "$2/$3"
  pack "$2" "$3" | gzip -n
}
