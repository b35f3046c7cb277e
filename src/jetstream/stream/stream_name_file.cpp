#include "jetstream/stream/stream_name_file.h"

#include <algorithm>
#include <memory>
#include <string_view>

#include "jetstream/fields.h"
#include "json/writer.h"
#include "s2/crc32c.h"
#include "store/cipher.h"
#include "store/record.h"

namespace martlet::jetstream {
namespace {

constexpr const char* kNamesDirectory = "names";

}  // namespace

void StreamNameFile::KeepOnly(store::Disk& disk, const std::vector<std::string>& ids) {
  for (const std::string& id :
       disk.ReadDirectory(kNamesDirectory).value_or(std::vector<std::string>())) {
    if (!std::ranges::binary_search(ids, id)) StreamNameFile(disk, id).Remove();
  }
}

std::optional<StreamNames> StreamNameFile::Load() const {
  std::string record;
  if (!disk_.ReadIfPresent(path_, UINT32_MAX, record) ||
      store::CheckRecord(record, s2::ExtendCrc32c(0, path_)) == 0)
    return std::nullopt;
  const std::string_view body = store::ReadRecord(record).body;
  std::string text(body);
  StreamNames names;
  if ((disk_.cipher() != nullptr && !disk_.cipher()->Open(path_, body, text)) ||
      !ReadFields(text, {.strict = false}, names).empty() || names.name.empty())
    return std::nullopt;
  return names;
}

void StreamNameFile::Save(const StreamNames& names) const {
  if (Load() == names) return;
  std::string text;
  json::Writer json(text);
  WriteFields(names, json);
  if (disk_.cipher() != nullptr) disk_.cipher()->Seal(path_, text);
  std::string record;
  store::AppendRecord({.subject = kNamesDirectory, .body = text}, s2::ExtendCrc32c(0, path_),
                      record);
  const std::unique_ptr<store::File> file =
      disk_.MakeDirectory(kNamesDirectory) ? disk_.Open(path_, store::Disk::Mode::kNew) : nullptr;
  if (file != nullptr && file->Write(0, record)) return file->SkipSync();
  Remove();  // its subjects may be outdated
}

}  // namespace martlet::jetstream
