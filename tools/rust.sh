# shellcheck shell=bash
# Finds or installs the Rust tools that replication needs. A part of lib.sh.

RUST_MINOR=100 # the oldest version that will do is 1.RUST_MINOR
[ "${MARTLET_TOOLCHAIN:-}" != distribution ] || RUST_MINOR=85
RUST_MANIFEST=$ROOT/src/raft/rust/Cargo.toml
# Where packages put cargo and rustc. Ubuntu's newer versions are beside the default one, and not on PATH.
RUST_FOLDERS='/usr/bin /usr/lib/rust-*/bin'

# In Debian 12 only the tools that build its browsers are new enough.
# shellcheck disable=SC2034  # used by the scripts that source this file
if grep -qsx VERSION_CODENAME=bookworm /etc/os-release; then
  RUSTFMT_PACKAGE=rustfmt-web CLIPPY_PACKAGE=rust-web-clippy
else
  RUSTFMT_PACKAGE=rustfmt CLIPPY_PACKAGE=rust-clippy
fi

is_recent_cargo() {
  [[ $("$1" --version 2>/dev/null) =~ ^cargo\ 1\.([0-9]+) ]] && ((BASH_REMATCH[1] >= RUST_MINOR))
}

# packaged_cargo_folder: prints the folder of an installed package's cargo that is new enough, or fails.
packaged_cargo_folder() {
  local folder
  for folder in $RUST_FOLDERS; do
    is_recent_cargo "$folder/cargo" && echo "$folder" && return
  done
  return 1
}

# cargo_package: prints the name of a package whose cargo is new enough, or fails.
cargo_package() {
  local name version
  has_apt || return 1
  for name in cargo cargo-web $(apt-cache pkgnames cargo-1. | grep -Ex 'cargo-1\.[0-9]+' | sort -rV); do
    version=$(LC_ALL=C apt-cache policy "$name" | sed -n 's/^ *Candidate: \([0-9].*\)/\1/p')
    dpkg --compare-versions "$version" ge "1.$RUST_MINOR" && echo "$name" && return
  done
  return 1
}

# install_packaged_cargo: unless there is one. It removes nothing, as Debian 12's newer cargo would the older.
install_packaged_cargo() {
  local name
  packaged_cargo_folder >/dev/null && return
  has_apt || return 1
  # Container images come without apt's lists.
  cargo_package >/dev/null || as_root apt-get update -q &>/dev/null || true
  name=$(cargo_package) && apt-get install --simulate --no-remove "$name" &>/dev/null && (need_packages "$name")
}

# choose_cargo: keeps the cargo on PATH if it is new enough, and otherwise puts a packaged one before it.
choose_cargo() {
  local folder
  is_recent_cargo cargo || { folder=$(packaged_cargo_folder) && PATH=$folder:$PATH; }
}

# find_rust: whether replication can be built. Installs the tools that are missing, and downloads the crates.
find_rust() {
  choose_cargo || { install_packaged_cargo && choose_cargo; } || return 1
  if ! command -v protoc >/dev/null && has_apt; then (need_packages protobuf-compiler) || return 1; fi
  [[ $(protoc --version 2>/dev/null) == "libprotoc 3."* ]] &&
    cargo fetch --quiet --locked --manifest-path "$RUST_MANIFEST"
}

rust_needs() {
  local name
  echo "cargo 1.$RUST_MINOR or later, protoc 3 (protobuf-compiler), and access to crates.io."
  if is_recent_cargo cargo; then
    return
  elif name=$(cargo_package); then
    echo "To get that cargo, which may replace an older one: sudo apt install $name"
  else
    echo "To get that cargo, install rustup (https://rustup.rs) and run: rustup update stable && rustup default stable"
  fi
}

need_rust() { find_rust || die "Replication needs $(rust_needs)"; }

need_packaged_cargo() {
  install_packaged_cargo ||
    die "This needs the distribution's cargo 1.$RUST_MINOR or later. Its package: $(cargo_package || echo none)"
}

# need_cargo_command COMMAND PACKAGE: a cargo from rustup has its own, which Debian's package would not match.
need_cargo_command() {
  need_rust
  cargo "$1" --version &>/dev/null || [ "$(command -v cargo)" != /usr/bin/cargo ] || need_packages "$2"
  cargo "$1" --version >/dev/null || die "cargo $1 is missing. Please install it."
}
