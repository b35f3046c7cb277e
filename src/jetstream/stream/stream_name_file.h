// A second record of what a stream is called, outside its directory.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "store/disk.h"

namespace martlet::jetstream {

/// What a stream keeps taken while it is offline.
struct StreamNames {
  using IsObject = void;
  std::string account;
  std::string name;
  std::vector<std::string> subjects;

  bool operator==(const StreamNames&) const = default;
  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("account", self.account);
    field("name", self.name);
    field("subjects", self.subjects);
  }
};

/// The file `names/<id>`. It is only asked while the stream's configuration cannot be read, and
/// without it that stream may have any name. So it needs no sync, and no failure is an error.
class StreamNameFile {
 public:
  StreamNameFile(store::Disk& disk, const std::string& id) : disk_(disk), path_("names/" + id) {}

  /// Removes the files of all other streams. `ids` are sorted.
  static void KeepOnly(store::Disk& disk, const std::vector<std::string>& ids);

  /// Nothing: it is missing, damaged or unreadable.
  std::optional<StreamNames> Load() const;
  /// It writes only if the file says something else.
  void Save(const StreamNames& names) const;
  bool Remove() const { return disk_.Remove(path_); }

 private:
  store::Disk& disk_;
  const std::string path_;
};

}  // namespace martlet::jetstream
