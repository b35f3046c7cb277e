// The copies for an importing account whose stream does not answer.
#pragma once

#include <cstddef>
#include <deque>
#include <string_view>

#include "handover/fields.h"
#include "session/mqtt/api_client.h"
#include "session/mqtt/store_queue.h"

namespace martlet::session {

/// For late copies that no ImportSpool can take, because the exporter has no streams here. They are
/// stored in order when the importer's stream is back.
///
/// Thread: its shard's.
/// Bound:  kBytesMax, and an hour without an answer. What is dropped is counted and logged.
class ImportBacklog final : private StoreQueue::Host {
 public:
  explicit ImportBacklog(MqttAccount& importer);
  ~ImportBacklog();
  ImportBacklog(const ImportBacklog&) = delete;
  ImportBacklog& operator=(const ImportBacklog&) = delete;

  void Add(const StoreQueue::Write& copy);
  bool empty() const { return writes_.empty(); }
  /// Otherwise publishers keep their new copies until it is empty, so that it does become empty.
  bool takes_new_copies() const { return !empty() && !is_draining_; }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  static constexpr size_t kBytesMax = size_t{64} << 20;

  void Push(StoreQueue::Write copy);
  void Fill();
  void Drop(std::string_view why);
  void OnStoreProgress() override;
  void OnAckDue(StoreQueue::Write& /*write*/) override {}
  void CheckSession() override {}
  Recipient* publisher() override { return nullptr; }

  MqttAccount& account_;
  StoreQueue writes_;
  std::deque<StoreQueue::Write> waiting_;  // for room in writes_
  size_t waiting_bytes_ = 0;
  bool is_draining_ = false;
  ApiClient::Pending lookup_;
};

}  // namespace martlet::session
