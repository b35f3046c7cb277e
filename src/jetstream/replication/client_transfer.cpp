#include "jetstream/replication/client_transfer.h"

#include "handover/fields.h"
#include "jetstream/consumer/consumer.h"
#include "jetstream/stream/stream.h"
#include "jetstream/upgrade/engine_handover.h"

namespace martlet::jetstream {
namespace {

void ImportConsumers(handover::Reader all, Stream& stream) {
  while (all.more()) {
    handover::Reader one = all.Group();
    Consumer* const consumer = stream.consumers().Find(one.Text());
    if (consumer == nullptr) continue;
    one.Isolate([&](handover::Reader& state) { consumer->Import(state); });
    consumer->WantWholeSave();
  }
}

}  // namespace

std::string TakeClients(Stream& stream) {
  handover::Writer out;
  {
    const handover::Writer::Group all(out);
    for (const auto& [name, consumer] : stream.consumers()) {
      const handover::Writer::Group one(out);
      out.Text(name);
      consumer->HandOver(out);
    }
  }
  size_t batch_bytes = EngineHandover::kBatchBytesMax;
  stream.intake().Export(out, batch_bytes);
  return out.bytes();
}

std::string ResumeClients(std::string_view clients, Stream& stream) {
  handover::Failure failure;
  handover::Reader in(clients, failure);
  ImportConsumers(in.Group(), stream);
  stream.intake().Import(in);
  return failure.DescribeLosses();
}

void RestorePulls(std::string_view clients, Stream& stream) {
  handover::Failure failure;
  ImportConsumers(handover::Reader(clients, failure).Group(), stream);
}

}  // namespace martlet::jetstream
