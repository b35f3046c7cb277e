// Passwords that wait to be compared with their bcrypt hashes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

namespace martlet::auth {

/// Decides which password is compared next.
///
/// One comparison keeps a processor busy for a tenth of a second, and strangers can ask for as many
/// as they like. So
/// - an address that asks for many waits longer than others: addresses take turns;
/// - nothing is compared for a client that has stopped waiting;
/// - a password that was right once is right at once when it comes again: after a restart of the
///   server all clients come back together, and many of them are the same user.
///
/// Bound:  one question for each client that waits, and kRememberedMax passwords.
/// Thread: one. Pure.
class PasswordQueue {
 public:
  static constexpr size_t kRememberedMax = 65536;

  /// The connection of a client that waits for the answer.
  struct Asker {
    uint64_t client = 0;
    uint64_t check = 0;  // its number for this question
    unsigned shard = 0;
  };
  struct Question {
    std::string password;
    std::string hash;
    std::string address;       // of the client, without the port
    uint64_t patience_ms = 0;  // how long it waits
    Asker asker;
  };
  /// A comparison to be made.
  struct Comparison {
    std::string key;
    std::string password;
    std::string hash;
  };

  PasswordQueue();

  /// Returns true if the password is known to be right. Otherwise the answer comes with Finish().
  bool Ask(Question question, uint64_t now_ms);
  /// Takes the next comparison out of the queue. Returns nothing if none is wanted any more.
  std::optional<Comparison> Next(uint64_t now_ms);
  /// Ends a comparison. Returns all clients that wait for it.
  std::vector<Asker> Finish(const std::string& key, bool right);

 private:
  struct Open {
    std::string password;
    std::string hash;
    uint64_t until_ms = 0;
    std::vector<Asker> askers;
  };

  /// A digest that reveals neither password nor hash.
  std::string KeyOf(const Question& question) const;

  const std::string salt_;
  absl::flat_hash_set<std::string> right_;       // keys
  absl::flat_hash_map<std::string, Open> open_;  // by key; those that wait, and those in work
  absl::flat_hash_map<std::string, std::deque<std::string>> waiting_;  // keys, by address
  std::deque<std::string> turns_;                                      // addresses in waiting_
};

}  // namespace martlet::auth
