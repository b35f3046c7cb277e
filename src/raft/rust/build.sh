#!/bin/sh
# Builds the Rust library for Meson:  build.sh CARGO PROTOC TARGET_FOLDER OUTPUT [TRIPLE]
set -eu
PROTOC=$2 "$1" build --quiet --release --locked --manifest-path "$(dirname "$0")/Cargo.toml" --target-dir "$3" \
  ${5:+--target "$5"}
cp "$3/${5:-}/release/libmartlet_raft.a" "$4"
