# shellcheck shell=bash
# Finds the Rust tools that replication needs. A part of lib.sh.

RUST_MINOR=100 # the oldest version that will do is 1.RUST_MINOR
RUST_MANIFEST=$ROOT/src/raft/rust/Cargo.toml

is_recent_cargo() {
  [[ $(cargo --version 2>/dev/null) =~ ^cargo\ 1\.([0-9]+) ]] && ((BASH_REMATCH[1] >= RUST_MINOR))
}

# find_rust: whether replication can be built. Installs protoc if it is missing, and downloads the crates.
find_rust() {
  is_recent_cargo || return 1
  if ! command -v protoc >/dev/null && has_apt; then (need_packages protobuf-compiler) || return 1; fi
  [[ $(protoc --version 2>/dev/null) == "libprotoc 3."* ]] &&
    cargo fetch --quiet --locked --manifest-path "$RUST_MANIFEST"
}

rust_needs() {
  echo "cargo 1.$RUST_MINOR or later, protoc 3 (protobuf-compiler), and access to crates.io."
  is_recent_cargo ||
    echo "To get that cargo, install rustup (https://rustup.rs) and run: rustup update stable && rustup default stable"
}

need_rust() { find_rust || die "Replication needs $(rust_needs)"; }

need_cargo_command() {
  need_rust
  cargo "$1" --version >/dev/null || die "cargo $1 is missing. Please install it."
}
