// The record of a member's store, and the notices of other servers.
//
// Input: read as each of the two records; and as notices, with one word on each line and a blank
// line between two. Held to be true: what is read, written and read again is the same, and a server
// that hears those notices never grants while it asks.
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include <absl/strings/str_split.h>

#include "base/check.h"
#include "cluster/founding.h"
#include "cluster/store_owner.h"
#include "cluster/store_record.h"
#include "input.h"

namespace martlet::cluster {
namespace {

void CheckRecord(std::string_view text) {
  const auto record = DecodeStoreRecord(text);
  if (record) CHECK(DecodeStoreRecord(EncodeStoreRecord(*record)) == record);
  const auto runs = DecodeIncarnationRecord(text);
  if (runs) CHECK(DecodeIncarnationRecord(EncodeIncarnationRecord(*runs)) == runs);
}

void CheckNotices(const std::string& text) {
  constexpr std::string_view kIds[] = {"b", "c", "d"};
  const Founding::Own own = {.id = "a",
                             .name = "a",
                             .replicates = true,
                             .named = true,
                             .routes = {{"a", "a"}, {"b", "b"}, {"c", "c"}}};
  Founding founding({.store = 1}, 1);
  OwnerCheck owner({}, 1, 1);
  owner.Check();
  std::deque<StoreNotice> notices;
  std::vector<Neighbour> others;
  for (const auto part : absl::StrSplit(text, "\n\n")) {
    const auto notice = DecodeStoreNotice(absl::StrSplit(part, '\n'));
    if (!notice) continue;
    CHECK(DecodeStoreNotice(EncodeStoreNotice(*notice)) == notice);
    const size_t at = notices.size() % std::size(kIds);
    if (at == others.size()) others.push_back({kIds[at], kIds[at], Neighbour::Kind::kStore});
    others[at].notice = &notices.emplace_back(*notice);
    founding.Step(own, others, notices.size() * 1000);
    if (founding.TakeUnsaved()) founding.OnSaved();
    owner.Step(own.id, others, notices.size() * 1000);
    if (const auto runs = owner.TakeUnsaved()) {
      CHECK(DecodeIncarnationRecord(EncodeIncarnationRecord(*runs)) == runs);
      owner.OnSaved(true);
    }
    CHECK(!founding.notice().asks || founding.notice().grant.candidate == 0);
  }
}

}  // namespace
}  // namespace martlet::cluster

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string text(martlet::fuzz::Input(data, size).Rest());
  martlet::cluster::CheckRecord(text);
  martlet::cluster::CheckNotices(text);
  return 0;
}
