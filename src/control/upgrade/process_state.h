// What a binary needs of the previous one before it can build a server.
#pragma once

#include <cstdint>
#include <string>

#include "auth/nkey.h"
#include "handover/fields.h"
#include "ops/socket_file.h"
#include "session/listener_id.h"

namespace martlet::control {

/// A value: it owns none of its descriptors, each of which may be -1.
struct ProcessState {
  struct Listener {
    int fd = -1;
    ops::SocketFile::Place file;
  };

  void Export(handover::Writer& out) const;
  static ProcessState Import(handover::Reader& in);

  auth::ServerIdentity identity = {};
  std::string cluster_name;
  bool is_name_dynamic = false;
  uint64_t first_start_ns = 0;
  uint64_t next_client_id = 0;
  unsigned open_shards = 0;
  unsigned shards = 0;
  uint64_t filters = 0;  // in the subject index
  session::PerListener<Listener> listeners;
  int monitor = -1;
  int cluster = -1;
  int store_lock = -1;
  int published_state = -1;
  int pid_file = -1;
  std::string pid_path;
  int gateway = -1;
};

}  // namespace martlet::control
