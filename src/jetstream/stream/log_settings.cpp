#include "jetstream/stream/log_settings.h"

#include "jetstream/stream/expiry_rules.h"

namespace martlet::jetstream {

void ConfigureLog(const StreamConfig& config, const EngineContext* engine, store::MessageLog& log) {
  const bool removes_anywhere = config.max_messages_per_subject > 0 || config.allow_message_ttl ||
                                config.allow_schedules || config.allow_rollup;
  log.set_compresses(config.compression == Compression::kS2);
  log.set_pages(PagesOldBlocks(config));
  log.TrackDeadlines(config.allow_message_ttl ? &EndOfTtl : nullptr);
  if (engine == nullptr) return;
  log.pager().KeepBusyBlocks(removes_anywhere && PagesOldBlocks(config) ? &engine->host.Memory()
                                                                        : nullptr);
  log.set_discarded(engine->discarded);
}

}  // namespace martlet::jetstream
