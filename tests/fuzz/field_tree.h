// The fields of a hand-over record as a tree, so that one can be changed and the lengths still fit.
#pragma once

#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/varint.h"

namespace martlet::fuzz {

/// The encoding is that of handover/fields.cpp.
struct Field {
  static constexpr char kDescriptor = 'd';
  static constexpr char kText = 't';
  static constexpr char kGroup = 'g';
  static constexpr size_t kLengthBytes = 5;

  /// Appends to `fields`. False: the bytes are no sequence of whole fields.
  bool Parse(std::string_view bytes, int depth_left = 20) {
    while (!bytes.empty()) {
      Field& field = fields.emplace_back();
      field.type = bytes.front();
      bytes.remove_prefix(1);
      if (field.type == kGroup) {
        if (bytes.size() < kLengthBytes || depth_left == 0) return false;
        for (size_t i = 0; i < kLengthBytes; ++i)
          field.number |= uint64_t{static_cast<uint8_t>(bytes[i])} << (8 * i);
        bytes.remove_prefix(kLengthBytes);
      } else if (!base::TakeUvarint(bytes, field.number)) {
        return false;
      }
      if (field.type != kGroup && field.type != kText) continue;
      if (field.number > bytes.size()) return false;
      const std::string_view inside = bytes.substr(0, field.number);
      bytes.remove_prefix(inside.size());
      if (field.type == kText) field.text = inside;
      if (field.type == kGroup && !field.Parse(inside, depth_left - 1)) return false;
    }
    return true;
  }

  /// The inverse of Parse().
  std::string Inside() const {
    std::string bytes;
    for (const Field& field : fields) {
      bytes += field.type;
      if (field.type == kGroup) {
        const std::string inside = field.Inside();
        for (size_t i = 0; i < kLengthBytes; ++i)
          bytes += static_cast<char>(inside.size() >> (8 * i));
        bytes += inside;
      } else {
        base::AppendUvarint(field.type == kText ? field.text.size() : field.number, bytes);
        bytes += field.text;
      }
    }
    return bytes;
  }

  /// All fields below this one, in the order of the record.
  void List(std::vector<Field*>& all) {
    for (Field& field : fields) {
      all.push_back(&field);
      field.List(all);
    }
  }

  /// Gives it an extreme value, a nearby one or that of `other`; repeats or drops a part of a
  /// group.
  void Mutate(const Field& other, base::Random& random) {
    static constexpr uint64_t kEdges[] = {0,
                                          1,
                                          UINT16_MAX,
                                          INT32_MAX,
                                          UINT32_MAX,
                                          UINT32_MAX + uint64_t{1},
                                          UINT64_MAX,
                                          INT64_MAX,
                                          INT64_MAX - 1,
                                          INT64_MAX / 2,
                                          UINT64_MAX - 1};
    const uint64_t choice = random.Next() % 4;
    if (type == kGroup) {
      if (fields.empty()) return;
      const auto place = fields.begin() + static_cast<ptrdiff_t>(random.Next() % fields.size());
      if (choice == 0) fields.erase(place, fields.end());
      if (choice == 1) fields.erase(place);
      if (choice >= 2) fields.push_back(Field(*place));
    } else if (type != kText) {
      number = choice == 0   ? number ^ 1U
               : choice == 1 ? other.number
                             : kEdges[random.Next() % std::size(kEdges)];
    } else if (choice == 0 || text.empty()) {
      text = other.text;
    } else if (const size_t place = random.Next() % text.size(); choice == 1) {
      text.resize(place);
    } else {
      text[place] =
          choice == 2 ? " .*>\n\0\x7f\xff"[random.Next() % 8] : static_cast<char>(random.Next());
    }
  }

  char type = kGroup;
  uint64_t number = 0;
  std::string text;
  std::vector<Field> fields;
};

}  // namespace martlet::fuzz
