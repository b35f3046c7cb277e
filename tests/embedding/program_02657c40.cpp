// A program written against include/martlet of release 0.3.0, with the structs that it has added or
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
using std::chrono::seconds;
using Texts = std::vector<std::string>;

void CheckJetStream() {
  static_assert(static_cast<int>(JetStreamScope::kDefault) == 0);
  static_assert(static_cast<int>(JetStreamScope::kCluster) == 1);
  static_assert(static_cast<int>(JetStreamScope::kSupercluster) == 2);
  ExpectFields(Field<std::string>(&OffloadOptions::url),
               Field<std::string>(&OffloadOptions::endpoint),
               Field<std::string>(&OffloadOptions::region),
               Field<std::string>(&OffloadOptions::credentials_file),
               Field<std::string>(&OffloadOptions::ca_file),
               Field<int64_t>(&OffloadOptions::cache_bytes, int64_t{128} << 20));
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
               Field<bool>(&Js::parallel_writes), Field<OffloadOptions>(&Js::offload));
}

void CheckCluster() {
  using Cluster = ClusterOptions;
  ExpectFields(
      Field<std::string>(&Cluster::name), Field<std::string>(&Cluster::host, "0.0.0.0"),
      Field<int>(&Cluster::port), Field<Texts>(&Cluster::routes),
      Field<std::string>(&Cluster::advertise), Field<bool>(&Cluster::no_advertise),
      Field<int64_t>(&Cluster::connect_retries), Field<bool>(&Cluster::connect_backoff),
      Field<std::string>(&Cluster::user), Field<std::string>(&Cluster::password),
      Field<nanoseconds>(&Cluster::auth_timeout, seconds(2)), Field<SubjectRules>(&Cluster::import),
      Field<SubjectRules>(&Cluster::exports), Field<int64_t>(&Cluster::pool_size, 3),
      Field<Texts>(&Cluster::pinned_accounts), Field<std::string>(&Cluster::compression, "accept"),
      Field<std::vector<nanoseconds>>(&Cluster::rtt_thresholds),
      Field<nanoseconds>(&Cluster::ping_interval), Field<int>(&Cluster::ping_max),
      Field<nanoseconds>(&Cluster::write_deadline), Field<bool>(&Cluster::close_at_write_deadline),
      Field<nanoseconds>(&Cluster::accept_after_mesh), Field<TlsOptions>(&Cluster::tls),
      Field<std::string>(&Cluster::alternate_password));
}

void CheckGateway() {
  using Gateway = GatewayOptions;
  ExpectFields(Field<std::string>(&Gateway::name), Field<std::string>(&Gateway::host, "0.0.0.0"),
               Field<int>(&Gateway::port), Field<std::string>(&Gateway::advertise),
               Field<std::string>(&Gateway::user), Field<std::string>(&Gateway::password),
               Field<nanoseconds>(&Gateway::auth_timeout, seconds(2)),
               Field<int64_t>(&Gateway::connect_retries), Field<bool>(&Gateway::connect_backoff),
               Field<bool>(&Gateway::reject_unknown), Field<nanoseconds>(&Gateway::ping_interval),
               Field<int>(&Gateway::ping_max), Field<nanoseconds>(&Gateway::write_deadline),
               Field<bool>(&Gateway::close_at_write_deadline), Field<TlsOptions>(&Gateway::tls),
               Field<std::vector<RemoteGatewayOptions>>(&Gateway::remotes),
               Field<std::string>(&Gateway::alternate_password));
}

}  // namespace

int main() {
  CheckJetStream();
  CheckCluster();
  CheckGateway();
  std::puts("3 passed, 0 failed, 0 skipped");
  return 0;
}
