#!/bin/sh
# Builds the Rust library for Meson:  build.sh CARGO PROTOC TARGET_FOLDER OUTPUT [TRIPLE [SYSROOT]]
set -eu
# PATH may have an older rustc than the one that belongs to this cargo.
if [ -x "${1%/*}/rustc" ]; then export RUSTC="${RUSTC:-${1%/*}/rustc}"; fi
if [ -n "${6:-}" ]; then export CARGO_ENCODED_RUSTFLAGS="--sysroot=$6"; fi
# Meson has checked the version, and knows whether a distribution's older cargo will do.
PROTOC=$2 "$1" build --quiet --release --locked --manifest-path "$(dirname "$0")/Cargo.toml" --target-dir "$3" \
  --ignore-rust-version ${5:+--target "$5"}
cp "$3/${5:-}/release/libmartlet_raft.a" "$4"
