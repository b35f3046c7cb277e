#include "jetstream/api/stream_info.h"

#include <cstdint>
#include <string>
#include <utility>

#include "base/go_text.h"
#include "jetstream/fields.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/stream/durability.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kZeroTime = "0001-01-01T00:00:00Z";
constexpr size_t kSubjectsInAnswer = 100'000;

std::string TimeOrZero(int64_t time_ns) {
  return time_ns == 0 ? std::string(kZeroTime) : base::GoTime(time_ns);
}

void BeginState(const store::MessageLog& log, int64_t first_time_ns, json::Writer& json) {
  const store::LogState& state = log.state();
  json.Key("state");
  json.BeginObject();
  json.Member("messages", state.messages);
  json.Member("bytes", state.bytes);
  json.Member("first_seq", state.first_sequence);
  json.Member("first_ts", std::string_view(TimeOrZero(first_time_ns)));
  json.Member("last_seq", state.last_sequence);
  json.Member("last_ts", std::string_view(TimeOrZero(state.last_time_ns)));
  json.OptionalMember("num_subjects", log.subjects().size());
}

}  // namespace

void WriteLogState(const store::MessageLog& log, size_t consumers, json::Writer& json) {
  BeginState(log, log.known_first_time(), json);
  json.OptionalMember("num_deleted", log.removed());
  json.Member("consumer_count", consumers);
  json.EndObject();
}

void WriteStreamState(const Stream& stream, json::Writer& json, bool with_removed,
                      std::string_view subjects_filter, size_t offset) {
  const store::MessageLog& log = stream.log();
  const store::LoadReport& damage = stream.storage().damage();
  BeginState(log, stream.FirstTime(), json);
  if (!subjects_filter.empty()) {
    json.Key("subjects");
    json.BeginObject();
    size_t number = 0;
    log.subjects().ForEachMatching(subjects_filter, [&](const store::Subject& subject) {
      if (number++ >= offset) json.Member(subject.text(), subject.messages());
      return number < offset + kSubjectsInAnswer;
    });
    json.EndObject();
  }
  json.OptionalMember("num_deleted", log.removed());
  if (with_removed && log.removed() > 0) {
    json.Key("deleted");
    json.BeginArray();
    for (const uint64_t sequence : log.RemovedSequences()) json.Value(sequence);
    json.EndArray();
  }
  if (!damage.lost.empty()) {
    json.Key("lost");
    json.BeginObject();
    json.Key("msgs");
    json.BeginArray();
    for (const uint64_t sequence : damage.lost) json.Value(sequence);
    json.EndArray();
    json.Member("bytes", damage.damaged_bytes);
    json.EndObject();
  }
  json.Member("consumer_count", stream.consumers().listed());
  json.EndObject();
}

void WriteStreamInfo(const Stream& stream, json::Writer& json, bool stamped, bool with_removed,
                     std::string_view subjects_filter, size_t offset) {
  StreamConfig shown = WithoutHomes(stream.config());
  if (stamped) shown.metadata = ShownMetadata(std::move(shown.metadata));
  json.Key("config");
  WriteFields(shown, json);
  json.Member("created", std::string_view(base::GoTime(stream.created_ns())));
  WriteStreamState(stream, json, with_removed, subjects_filter, offset);
  json.OptionalMember("domain", stream.context().settings.options.domain);
  const Context& context = stream.context();
  context.engine.registry->WriteGroup(context, json, {}, 0);
  stream.sources().WriteInfo(json);
  json.OptionalMember("martlet_durability",
                      DurabilityOf(context.settings, stream.config(), context.member != nullptr));
  FieldWriter(json).Optional("martlet_offload", StreamOffload::StatusOf(context));
  json.Member("ts", std::string_view(base::GoTime(stream.context().now())));
}

std::string DescribeForList(const Stream& stream) {
  std::string text;
  json::Writer json(text);
  json.BeginObject();
  WriteStreamInfo(stream, json, false);
  json.EndObject();
  return text;
}

size_t CountSubjects(const Stream& stream, std::string_view filter) {
  if (filter == ">") return stream.log().subjects().size();
  size_t count = 0;
  stream.log().subjects().ForEachMatching(filter, [&](const store::Subject&) {
    ++count;
    return true;
  });
  return count;
}

}  // namespace martlet::jetstream
