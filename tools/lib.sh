# shellcheck shell=bash
# What the scripts in this folder share: the root of the tree, system packages, the release build.
# To be sourced, after `set -euo pipefail`.

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

# Debian's names of what a build needs. The tests' and benchmarks' libraries are here too: one build
# folder serves `tools/run` and `tools/test`.
LIBRARY_PACKAGES=(libabsl-dev libbenchmark-dev libboost-context-dev libcli11-dev libcrypt-dev libgmock-dev libgtest-dev
  libisal-dev libcurl4-openssl-dev libmimalloc-dev libmnl-dev libsnappy-dev libsodium-dev libssl-dev liburing-dev
  rapidjson-dev zlib1g-dev)
BUILD_PACKAGES=(ca-certificates ccache curl g++ meson ninja-build pkg-config python3 "${LIBRARY_PACKAGES[@]}")
BUILD_COMMANDS=(c++ meson ninja pkg-config python3)
# The libraries on any distribution: modules of pkg-config, or headers where some distributions have no module.
BUILD_LIBRARIES=(absl_flat_hash_map absl_statusor absl_time boost/context/detail/fcontext.hpp CLI11 crypt.h libisal
  'libcurl >= 7.75' libmnl libsodium 'liburing >= 2.3' mimalloc.h 'openssl >= 3.0' RapidJSON snappy zlib)
TEST_LIBRARIES=(benchmark gmock gtest)

# shellcheck source=tools/rust.sh
. "$ROOT/tools/rust.sh"

# What one clone has compiled serves the next one, wherever it lies. Precompiled headers need the last two.
export CCACHE_NOHASHDIR=1 CCACHE_BASEDIR=$ROOT CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_PCH_EXTSUM=1
# GLIBC_TUNABLES for compilers, not for servers: with their heap in huge pages they take a tenth less time.
export COMPILER_TUNABLES=glibc.malloc.hugetlb=1

# The LLVM of clang-tidy and of the sanitizers; Debian 12 has it among its security updates. Older versions of
# clang-tidy spend most of their time in system headers.
export LLVM_VERSION=22

say() { printf '%s\n' "$*" >&2; }
die() {
  say "$*"
  exit 1
}

as_root() {
  if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo "$@"; fi
}

has_apt() { command -v dpkg-query >/dev/null && command -v apt-get >/dev/null; }

# need_packages NAME...: installs those that dpkg does not know as installed. Without apt it installs
# nothing and says which commands are missing.
need_packages() {
  if ! has_apt; then
    need_commands "${BUILD_COMMANDS[@]}"
    return
  fi
  local name missing=()
  for name in "$@"; do
    [ "$(dpkg-query -W -f='${db:Status-Status}' "$name" 2>/dev/null)" = installed ] ||
      missing+=("$name")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  if [ "$(id -u)" -ne 0 ] && ! command -v sudo >/dev/null; then
    die "These packages are missing, and without root or sudo they cannot be installed here:
  ${missing[*]}
As root: apt-get update && apt-get install -y ${missing[*]}"
  fi
  say "Installing ${missing[*]}"
  local log
  log=$(mktemp)
  # A failed update may be one unreachable source of many; the install decides.
  as_root apt-get update -q >"$log" 2>&1 || say "apt-get update failed; going on with the known lists"
  if ! as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
    -o DPkg::Lock::Timeout=120 "${missing[@]}" >>"$log" 2>&1; then
    tail -n 20 "$log" >&2
    rm -f "$log"
    die "Could not install: ${missing[*]}"
  fi
  rm -f "$log"
}

need_commands() {
  local name missing=()
  for name in "$@"; do
    command -v "$name" >/dev/null || missing+=("$name")
  done
  [ ${#missing[@]} -eq 0 ] || die "Missing commands: ${missing[*]}
Please install them."
}

# need_venv FOLDER REQUIREMENTS: a virtual environment of the project's Python with exactly those packages.
need_venv() (
  python=python$(<"$ROOT/.python-version")
  mkdir -p "$1"
  exec 9>"$1.lock" # test programs start side by side
  flock 9
  cmp -s "$2" "$1/installed.txt" && return
  need_commands "$python"
  "$python" -m venv --clear "$1"
  "$1/bin/pip" install --quiet --disable-pip-version-check --no-deps -r "$2" >&2
  cp "$2" "$1/installed.txt"
)

# missing_libraries NAME...: prints those that are not installed, one on each line.
missing_libraries() {
  local name
  for name in "$@"; do
    # shellcheck disable=SC2086  # these variables hold several words
    case $name in
      *.h | *.hpp) ${CXX:-c++} ${CPPFLAGS:-} ${CXXFLAGS:-} -E -x c++ - <<<"#include <$name>" &>/dev/null ;;
      *) pkg-config --exists "$name" ;;
    esac || printf '  %s\n' "$name"
  done
}

# configure_without_apt [OPTION...]: configures the folder `build` with the libraries that the user has installed.
configure_without_apt() {
  local missing options=("$@")
  [ -z "$(missing_libraries "${TEST_LIBRARIES[@]}")" ] || options+=(-Dtests=false -Dbenchmarks=false)
  # Meson decides, because it also finds libraries through CMake. But it names only the first that is missing.
  (configure_release build "${options[@]}") && return
  missing=$(missing_libraries "${BUILD_LIBRARIES[@]}")
  [ -z "$missing" ] || say "
Missing libraries (pkg-config modules and headers):
$missing
Install their development packages and run this again. docs/install.md has the full list."
  exit 1
}

# configure_release FOLDER [OPTION...]: that of a release build, configured once.
configure_release() {
  local folder=$1 log
  shift
  [ -f "$ROOT/$folder/build.ninja" ] && return
  log=$(mktemp)
  if ! meson setup "$ROOT/$folder" "$ROOT" --buildtype=release "$@" >"$log" 2>&1; then
    tail -n 30 "$log" >&2
    rm -f "$log"
    die "meson setup failed"
  fi
  rm -f "$log"
}

# show_progress: reduces ninja's steps to a line every ten seconds, also while one step takes a minute.
show_progress() {
  local part line="" status steps="building: first steps" begin=$SECONDS shown=$SECONDS
  while status=0 && IFS= read -r -t 2 part || ((status = $?, status > 128)); do
    # A timeout can come in the middle of a line.
    line+=$part
    if ((status == 0)); then
      case $line in
        building:*) steps=${line%%;*} ;;
        '' | 'ninja: Entering directory'* | 'ninja: no work to do'*) ;;
        *) say "$line" ;;
      esac
      line=""
    fi
    if ((SECONDS >= shown + 10)); then
      shown=$SECONDS
      say "$steps, $((SECONDS - begin)) s"
    fi
  done
}

# compiler_jobs CPUS KIB: the largest blocks take 3 GiB each, and ninja would start them all at once.
compiler_jobs() {
  local fit=$(($2 / (3 * 1024 * 1024)))
  echo $((fit < 1 ? 1 : fit < $1 ? fit : $1))
}

build_release_server() {
  need_packages "${BUILD_PACKAGES[@]}"
  if [ ! -x "$ROOT/build/martlet-server" ]; then
    say "Building the server. The first build compiles everything; later ones only what has changed."
  fi
  local options=()
  if [ ! -f "$ROOT/build/build.ninja" ] && ! find_rust; then
    say "Building without replicated streams. They need $(rust_needs)
To add them later, delete the folder build and run this again."
    options+=(-Dreplication=disabled)
  fi
  if has_apt; then configure_release build "${options[@]}"; else configure_without_apt "${options[@]}"; fi
  local -x GLIBC_TUNABLES=$COMPILER_TUNABLES
  local jobs
  jobs=$(compiler_jobs "$(nproc)" "$(awk '/^MemAvailable/ { print $2 }' /proc/meminfo)")
  if [ -t 1 ]; then
    ninja -C "$ROOT/build" martlet-server -j "$jobs" >&2
  else
    NINJA_STATUS="building: %f of %t steps; " ninja -C "$ROOT/build" martlet-server -j "$jobs" 2>&1 | show_progress
  fi
}
