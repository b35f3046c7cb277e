// One subscription of one client.
#pragma once

#include <cstdint>
#include <new>
#include <string_view>

#include "base/hash.h"
#include "delivery/receive_checks.h"
#include "subject/filter.h"

namespace martlet::accounts {
class Link;
}

namespace martlet::delivery {

class Recipient;

/// Stored in the index as a Subscriber; the index owns the filter's text. The sid follows the
/// object in memory, so that each subscription needs only one allocation.
class Subscription : public subject::Subscriber {
 public:
  static Subscription* Create(Recipient& client, std::string_view sid) {
    return new (::operator new(sizeof(Subscription) + sid.size())) Subscription(client, sid);
  }
  /// A shadow stands for `owner` in the index of an account from which that imports a stream.
  struct Shadow {
    Subscription* owner;
    const accounts::Link* link;
  };
  static Subscription* CreateShadow(Subscription& owner, const accounts::Link& link) {
    void* const memory = ::operator new(sizeof(Shadow) + sizeof(Subscription) + owner.sid().size());
    auto* const made =
        new (new (memory) Shadow{&owner, &link} + 1) Subscription(owner.client(), owner.sid());
    made->is_shadow_ = 1;
    return made;
  }
  static void Destroy(Subscription* subscription) {
    void* const memory =
        reinterpret_cast<char*>(subscription) - (subscription->is_shadow() ? sizeof(Shadow) : 0);
    subscription->~Subscription();
    ::operator delete(memory);
  }

  bool is_shadow() const { return is_shadow_ != 0; }
  /// REQUIRES: is_shadow().
  const Shadow& shadow() const {
    // The analyzer does not see that only CreateShadow() sets the bit.
    return reinterpret_cast<const Shadow*>(this)[-1];  // NOLINT(clang-analyzer-security.ArrayBound)
  }
  /// The one that has the limit and the permissions: itself, unless it is a shadow.
  const Subscription& owner() const { return is_shadow() ? *shadow().owner : *this; }
  /// Whether shadows or awaited responses may have to go when it goes.
  bool has_dependents() const { return has_dependents_ != 0; }
  void MarkDependents() { has_dependents_ = 1; }

  Recipient& client() const { return client_; }
  std::string_view sid() const { return {reinterpret_cast<const char*>(this + 1), sid_bytes_}; }

  ReceiveChecks checks() const { return static_cast<ReceiveChecks>(checks_); }
  void set_checks(ReceiveChecks checks) { checks_ = static_cast<uint32_t>(checks) & 3U; }

  /// Whether other shards may pick this queue member; see QueueMembers.
  enum class Listing : uint8_t { kUnlisted, kListed, kChanging };
  Listing listing() const { return static_cast<Listing>(listing_); }
  void set_listing(Listing listing) { listing_ = static_cast<uint32_t>(listing) & 3U; }

 private:
  static constexpr uint32_t kSidBytesMax = (1U << 26U) - 1;
  uint32_t sid_bytes_ : 26;  // first, because it fits after the base's last member
  uint32_t checks_ : 2 = 0;
  uint32_t listing_ : 2 = 0;
  uint32_t is_shadow_ : 1 = 0;
  uint32_t has_dependents_ : 1 = 0;

 public:
  /// Ends after this many messages in total; 0: never.
  int64_t max = 0;
  int64_t delivered = 0;

  bool used_up() const { return max > 0 && delivered >= max; }
  void UseUp() { max = delivered = 1; }

 private:
  Subscription(Recipient& client, std::string_view sid)
      : sid_bytes_(static_cast<uint32_t>(sid.size()) & kSidBytesMax), client_(client) {
    for (size_t i = 0; i < sid.size(); ++i) reinterpret_cast<char*>(this + 1)[i] = sid[i];
  }
  ~Subscription() = default;

  Recipient& client_;
};

static_assert(sizeof(Subscription) == 40, "a million of them");

inline Subscription& AsSubscription(subject::Subscriber* subscriber) {
  return *static_cast<Subscription*>(subscriber);
}

/// Finds subscriptions by sid without a key of their own.
struct SidHash {
  using is_transparent = void;
  size_t operator()(std::string_view sid) const { return base::TableHash(sid, 0); }
  size_t operator()(const Subscription* s) const { return (*this)(s->sid()); }
};
struct SidEqual {
  using is_transparent = void;
  static std::string_view Sid(std::string_view sid) { return sid; }
  static std::string_view Sid(const Subscription* s) { return s->sid(); }
  template <class A, class B>
  bool operator()(const A& a, const B& b) const {
    return Sid(a) == Sid(b);
  }
};

}  // namespace martlet::delivery
