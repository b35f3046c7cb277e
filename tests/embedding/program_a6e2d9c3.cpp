// A program written against include/martlet of release 0.4.0, with the structs that it has added or
// extended. Never adapt it: if it stops compiling or working, so do the programs of users.
#include <chrono>
#include <cstdio>
#include <string>

#include <martlet/options.h>

#include "field_checks.h"

namespace {

using namespace field_checks;
using namespace martlet;
using std::chrono::nanoseconds;

void CheckJetStream() {
  ExpectFields(
      Field<std::string>(&OffloadOptions::url), Field<std::string>(&OffloadOptions::endpoint),
      Field<std::string>(&OffloadOptions::region),
      Field<std::string>(&OffloadOptions::credentials_file),
      Field<std::string>(&OffloadOptions::ca_file),
      Field<int64_t>(&OffloadOptions::cache_bytes, int64_t{128} << 20),
      Field<bool>(&OffloadOptions::instance_role), Field<bool>(&OffloadOptions::virtual_hosted),
      Field<std::string>(&OffloadOptions::server_side_encryption),
      Field<std::string>(&OffloadOptions::kms_key_id));
  using Js = JetStreamOptions;
  ExpectFields(Field<bool>(&Js::enabled), Field<std::string>(&Js::store_dir),
               Field<int64_t>(&Js::max_memory_bytes, -1), Field<int64_t>(&Js::max_store_bytes, -1),
               Field<std::string>(&Js::domain), Field<bool>(&Js::strict, true),
               Field<nanoseconds>(&Js::sync_interval),
               Field<nanoseconds>(&Js::max_duplicate_window), Field<int64_t>(&Js::max_ack_pending),
               Field<int64_t>(&Js::max_request_batch), Field<int64_t>(&Js::max_consumers),
               Field<bool>(&Js::ack_fc_v2), Field<int64_t>(&Js::max_batches_per_stream),
               Field<int64_t>(&Js::max_batches_total), Field<int64_t>(&Js::max_batch_messages),
               Field<nanoseconds>(&Js::batch_timeout), Field<unsigned>(&Js::shards, 1),
               Field<std::string>(&Js::unique_tag), Field<int64_t>(&Js::max_ha_assets),
               Field<bool>(&Js::replica_reads), Field<std::string>(&Js::key),
               Field<std::string>(&Js::previous_key),
               Field<StoreCipher>(&Js::cipher, StoreCipher::kChaCha),
               Field<JetStreamScope>(&Js::scope, JetStreamScope::kDefault),
               Field<bool>(&Js::parallel_writes), Field<OffloadOptions>(&Js::offload),
               Field<bool>(&Js::confirm_stores), Field<bool>(&Js::serial_writes));
}

}  // namespace

int main() {
  CheckJetStream();
  std::puts("1 passed, 0 failed, 0 skipped");
  return 0;
}
