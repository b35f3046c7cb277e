#include "jetstream/sources/source_positions.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "jetstream/fields.h"
#include "jetstream/headers.h"
#include "json/writer.h"

namespace martlet::jetstream {
namespace {

struct PositionsRecord {
  using IsObject = void;
  uint64_t checked = 0;
  std::vector<SourceRecord> tracks;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("checked", self.checked);
    field("tracks", self.tracks);
  }
};

// Up to 2.9 nats-server wrote only the name of the origin and the sequence. The name then serves as
// the key, until AdoptSourcePosition() gives the position to the sources of that name.
SourceHeader ReadSourceHeaderOfAnyRelease(std::string_view value) {
  if (std::count(value.begin(), value.end(), ' ') != 1) return ReadSourceHeader(value);
  const size_t space = value.find(' ');
  const std::string_view number = value.substr(space + 1);
  SourceHeader header;
  header.key = value.substr(0, space);
  std::from_chars(number.data(), number.data() + number.size(), header.sequence);
  return header;
}

}  // namespace

bool SourcePositions::Load(const store::MessageLog& log, uint64_t whole, bool has_sources) {
  PositionsRecord record;
  std::string text;
  if (!checkpoint_) {
    // A stream in memory has copies already if it was restored from a backup.
    if (!has_sources) return true;
  } else if (checkpoint_->Load(text)) {
    (void)ReadFields(text, {.strict = false}, record);
  } else if (checkpoint_->refused() || !has_sources) {
    return !checkpoint_->refused();
  }
  Restore(record.tracks, whole);
  // A log that has lost more than its last turn can only be looked through as a whole.
  const uint64_t known = record.checked <= log.state().last_sequence ? record.checked : 0;
  const store::ReadCheck reads(log);
  const store::SubjectFilter all;
  store::StoredMessage message;
  for (uint64_t at = log.Next(all, known + 1); at != 0; at = log.Next(all, at + 1)) {
    if (!log.ReadHead(at, message) || message.headers.empty()) continue;
    SourceHeader header =
        ReadSourceHeaderOfAnyRelease(HeaderOf(message.headers, "Nats-Stream-Source"));
    if (header.sequence == 0) continue;
    Track& track = tracks_[header.key];
    if (!track.places.empty() && track.places.back().copy >= at) continue;
    track = {.identity = std::move(header.identity), .places = {{at, header.sequence}}};
  }
  if (reads.failed()) return false;
  // Places behind the end must not be believed when others are stored there.
  must_save_ = !Save(log, true);
  return true;
}

void SourcePositions::Restore(const std::vector<SourceRecord>& records, uint64_t whole) {
  for (const SourceRecord& one : records) {
    Track& track = tracks_[one.key];
    track.identity = one.identity;
    for (size_t i = 0; i + 1 < one.places.size() && one.places[i] <= whole; i += 2) {
      track.places = {{one.places[i], one.places[i + 1]}};
    }
  }
}

std::vector<SourceRecord> SourcePositions::Records() const {
  std::vector<SourceRecord> records;
  for (const auto& [key, track] : tracks_) {
    SourceRecord& one = records.emplace_back(SourceRecord{key, track.identity, {}});
    for (const Place& place : track.places) {
      one.places.insert(one.places.end(), {place.copy, place.original});
    }
  }
  return records;
}

bool SourcePositions::Save(const store::MessageLog& log, bool sync) {
  if (!checkpoint_) return true;
  const PositionsRecord record = {.checked = log.state().last_sequence, .tracks = Records()};
  std::string text;
  json::Writer json(text);
  WriteFields(record, json);
  if (!checkpoint_->Save(text, sync)) return false;
  checked_ = record.checked;
  for (auto& [key, track] : tracks_) track.unmarked = false;
  return true;
}

bool SourcePositions::Prepare(const store::MessageLog& log, bool sync) {
  constexpr uint64_t kLookedThroughMax = 65536;  // at a start
  if (!checkpoint_ || tracks_.empty()) return true;
  if (must_save_) {
    must_save_ = !Save(log, true);
    return !must_save_;
  }
  const bool hidden = std::any_of(tracks_.begin(), tracks_.end(), [&](const auto& one) {
    const std::vector<Place>& places = one.second.places;
    return one.second.unmarked ||
           (!places.empty() && places.back().copy > checked_ && !log.Has(places.back().copy));
  });
  const bool is_far = log.state().last_sequence - checked_ > kLookedThroughMax;
  return hidden || is_far ? Save(log, sync) : true;
}

void SourcePositions::OnCommitted() {
  for (auto& [key, track] : tracks_) {
    if (track.places.size() > 1) track.places.erase(track.places.begin(), track.places.end() - 1);
  }
}

SourceHeader ReadSourceHeader(std::string_view value) {
  std::vector<std::string_view> parts;
  while (!value.empty()) {
    const size_t end = std::min(value.find(' '), value.size());
    parts.push_back(value.substr(0, end));
    value.remove_prefix(std::min(end + 1, value.size()));
  }
  SourceHeader header;
  if (parts.size() < 4) return header;
  const std::string_view number = parts[1];
  std::from_chars(number.data(), number.data() + number.size(), header.sequence);
  header.key.append(parts[0]).append(" ").append(parts[2]).append(" ").append(parts[3]);
  if (parts.size() >= 5) header.subject = parts[4];
  if (parts.size() >= 6) header.identity = parts[5];
  return header;
}

std::string WriteSourceHeader(std::string_view key, uint64_t sequence, std::string_view subject,
                              std::string_view identity) {
  const size_t name_end = key.find(' ');
  std::string value(key.substr(0, name_end));
  value.append(" ").append(std::to_string(sequence)).append(key.substr(name_end));
  value.append(" ").append(subject);
  return identity.empty() ? value : value.append(" ").append(identity);
}

}  // namespace martlet::jetstream
