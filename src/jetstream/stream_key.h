// Names a stream among all accounts.
#pragma once

#include <compare>
#include <string>

namespace martlet::jetstream {

struct StreamKey {
  using IsObject = void;
  std::string account;
  std::string name;

  std::string Label() const { return account + " > " + name; }
  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("account", self.account);
    field("name", self.name);
  }
  friend auto operator<=>(const StreamKey&, const StreamKey&) = default;
};

}  // namespace martlet::jetstream
