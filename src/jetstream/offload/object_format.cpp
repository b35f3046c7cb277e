#include "jetstream/offload/object_format.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <sys/uio.h>
#include <utility>

#include <absl/strings/escaping.h>
#include <absl/strings/str_cat.h>
#include <openssl/rand.h>

#include "base/ascii.h"
#include "base/check.h"
#include "base/varint.h"
#include "s2/reader.h"
#include "s2/writer.h"
#include "store/cipher.h"

namespace martlet::jetstream {
namespace {

std::unique_ptr<store::Cipher> CipherOfKey(const std::string& hex) {
  store::CipherKey key;
  if (hex.size() != 2 * key.size()) return nullptr;
  for (size_t i = 0; i < key.size(); ++i) {
    const int high = base::HexDigit(hex[2 * i]);
    const int low = base::HexDigit(hex[2 * i + 1]);
    if (high < 0 || low < 0) return nullptr;
    key[i] = static_cast<store::CipherKey::value_type>(16 * high + low);
  }
  return store::Cipher::Create(key, store::Algorithm::kAes256Gcm);
}

std::unique_ptr<store::Cipher> CipherOfObject(const std::string& folder_key,
                                              const OffloadObject& object) {
  // Objects use only the half of a CipherKey that is for AES.
  return CipherOfKey(object.key.empty() ? folder_key
                                        : absl::BytesToHexString(object.key + object.key));
}

std::string PartContext(const OffloadObject& object, uint64_t offset) {
  return absl::StrCat("object 1 ", object.id, " ", offset);
}

void CompressIfSmaller(s2::Writer& writer, std::string& text) {
  std::string packed;
  const iovec piece = {text.data(), text.size()};
  writer.Flush(s2::Level::kFast, {&piece, 1}, [&](std::string_view bytes) { packed += bytes; });
  if (packed.size() < text.size()) text.assign(packed);
}

}  // namespace

std::string RandomHex(size_t bytes) {
  std::string random(bytes, '\0');
  CHECK(::RAND_bytes(reinterpret_cast<unsigned char*>(random.data()), static_cast<int>(bytes)) ==
        1);
  return absl::BytesToHexString(random);
}

std::string NewObjectKey() { return RandomHex(sizeof(store::CipherKey)); }

std::optional<std::string> SealText(const std::string& key, std::string_view context,
                                    std::string text) {
  const std::unique_ptr<store::Cipher> cipher = CipherOfKey(key);
  if (cipher == nullptr) return std::nullopt;
  cipher->Seal(context, text);
  return text;
}

std::optional<std::string> OpenText(const std::string& key, std::string_view context,
                                    std::string_view sealed) {
  const std::unique_ptr<store::Cipher> cipher = CipherOfKey(key);
  std::string text;
  if (cipher == nullptr || !cipher->Open(context, sealed, text)) return std::nullopt;
  return text;
}

bool ObjectChunk::Find(uint64_t sequence, store::StoredMessage& message) const {
  const auto at = [&](uint32_t offset) {
    return store::ReadRecord(std::string_view(records).substr(offset));
  };
  // Without gaps it stands at its own place.
  const uint64_t place = std::min<uint64_t>(sequence - at(0).sequence, offsets.size() - 1);
  message = at(offsets[place]);
  if (message.sequence > sequence)
    message = at(*std::ranges::lower_bound(offsets, sequence, {},
                                           [&](uint32_t offset) { return at(offset).sequence; }));
  return message.sequence == sequence;
}

void ObjectBuilder::UseOwnKey() {
  object_.key.resize(sizeof(store::CipherKey) / 2);
  CHECK(::RAND_priv_bytes(reinterpret_cast<unsigned char*>(object_.key.data()),
                          static_cast<int>(object_.key.size())) == 1);
}

void ObjectBuilder::Add(const store::StoredMessage& message) {
  const size_t bytes = store::RecordBytes(message) + store::Cipher::kSealBytes;
  if (chunks_.empty() || chunks_.back().size() + bytes >= chunk_bytes_) {
    if (!chunks_.empty() && chunks_.back().size() < chunk_bytes_ * 3 / 4) {
      std::string smaller;
      smaller.reserve(chunks_.back().size() + store::Cipher::kSealBytes);
      chunks_.back().swap(smaller.assign(chunks_.back()));
    }
    chunks_.emplace_back().reserve(std::max(bytes, chunk_bytes_ - 1));
    lasts_.emplace_back();
  }
  store::AppendRecord(message, std::nullopt, chunks_.back());
  if (object_.messages++ == 0) object_.first = message.sequence;
  lasts_.back() = object_.last = message.sequence;
}

std::vector<std::string> ObjectBuilder::Seal(const std::string& key, bool compresses) {
  const std::unique_ptr<store::Cipher> cipher = CipherOfObject(key, object_);
  if (cipher == nullptr) return {};
  const auto seal = [&](std::string& part) {
    cipher->Seal(PartContext(object_, object_.bytes), part);
    object_.bytes += part.size();
  };
  s2::Writer writer;
  std::string index;
  for (size_t at = 0; at < chunks_.size(); ++at) {
    base::AppendUvarint(lasts_[at], index);
    base::AppendUvarint(chunks_[at].size(), index);
    if (compresses) CompressIfSmaller(writer, chunks_[at]);
    seal(chunks_[at]);
    base::AppendUvarint(chunks_[at].size(), index);
  }
  seal(index);
  object_.index_bytes = index.size();
  chunks_.push_back(std::move(index));
  return std::move(chunks_);
}

bool ParseIndex(std::string_view text, ObjectIndex& index) {
  for (ChunkPlace place; !text.empty(); place.offset += place.bytes) {
    const uint64_t before = place.last;
    if (!base::TakeUvarint(text, place.last) || !base::TakeUvarint(text, place.plain_bytes) ||
        !base::TakeUvarint(text, place.bytes) || place.last <= before || place.bytes == 0 ||
        std::max(place.bytes, place.plain_bytes) > INT32_MAX)
      return false;
    index.push_back(place);
  }
  return !index.empty();
}

bool ParseChunk(uint64_t plain_bytes, ObjectChunk& chunk) {
  std::string& records = chunk.records;
  if (records.size() != plain_bytes) {
    const std::string packed = std::exchange(records, {});
    records.reserve(plain_bytes);
    s2::Reader reader;
    for (std::string_view rest = packed; !rest.empty() && records.size() <= plain_bytes;) {
      if (!reader.ReadSome(rest, [&](std::string_view bytes) { records += bytes; }).ok())
        return false;
    }
  }
  uint64_t last = 0;
  for (std::string_view rest = records; !rest.empty();
       rest.remove_prefix(store::ReadRecordBytes(rest))) {
    if (store::CheckRecordSizes(rest) == 0) return false;
    const store::StoredMessage message = store::ReadRecord(rest);
    if (message.subject.empty() || message.sequence <= std::exchange(last, message.sequence))
      return false;
    chunk.offsets.push_back(static_cast<uint32_t>(records.size() - rest.size()));
  }
  return records.size() == plain_bytes && !records.empty();
}

bool OpenIndex(const std::string& key, const OffloadObject& object, std::string_view sealed,
               ObjectIndex& index) {
  const std::unique_ptr<store::Cipher> cipher = CipherOfObject(key, object);
  std::string text;
  return cipher != nullptr &&
         cipher->Open(PartContext(object, object.bytes - object.index_bytes), sealed, text) &&
         ParseIndex(text, index) && index.back().last == object.last;
}

bool OpenChunk(const std::string& key, const OffloadObject& object, const ChunkPlace& place,
               std::string_view sealed, ObjectChunk& chunk) {
  const std::unique_ptr<store::Cipher> cipher = CipherOfObject(key, object);
  return cipher != nullptr &&
         cipher->Open(PartContext(object, place.offset), sealed, chunk.records) &&
         ParseChunk(place.plain_bytes, chunk);
}

}  // namespace martlet::jetstream
