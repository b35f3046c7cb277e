// Finds the stuck consumers of a server and the settings that updates have ended, and adds up those
// of a cluster.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/context.h"
#include "jetstream/overview/consumer_diagnoses.h"
#include "metrics/diagnosis.h"

namespace martlet::jetstream {

/// Bound: the kNamedMax gravest diagnoses are kept, errors first and then by the consumer's lag.
///        The others are counted.
class StuckConsumers {
 public:
  static constexpr size_t kNamedMax = 16;

  /// Of the streams that this server leads. It wakes no stream and waits for no disk, but it
  /// suspends the calling turn: see Gather().
  static StuckConsumers Find(EngineContext& engine);

  void Add(const ConsumerView& consumer);
  void Add(metrics::Diagnosis diagnosis, uint64_t lag);
  void Add(StuckConsumers other);
  void AppendTo(std::vector<metrics::Diagnosis>& out) const;

  // For ToWire() and FromWire().
  using IsObject = void;
  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("named", self.named_);
    field("unnamed", self.unnamed_);
  }

 private:
  struct Named {
    using IsObject = void;
    std::string kind;  // `diagnosis` only borrows its own
    metrics::Diagnosis diagnosis;
    uint64_t lag = 0;

    template <class F, class Self>
    static void Fields(F& field, Self& self) {
      field("kind", self.kind);
      field("severity", self.diagnosis.severity);
      field("text", self.diagnosis.text);
      field("fix", self.diagnosis.fix);
      field("account", self.diagnosis.account);
      field("stream", self.diagnosis.stream);
      field("consumer", self.diagnosis.consumer);
      field("lag", self.lag);
    }
  };

  void Insert(Named one);

  std::vector<Named> named_;  // the gravest first
  uint64_t unnamed_ = 0;
};

}  // namespace martlet::jetstream
