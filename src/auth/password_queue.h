// Passwords that wait to be compared with their bcrypt hashes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

namespace martlet::auth {

/// Decides which password is compared next.
///
/// One comparison keeps a processor busy for a tenth of a second, and strangers can ask for as many
/// as they like. So
/// - an address that asks for many waits longer than others: addresses take turns;
/// - nothing is compared for a connection that has stopped waiting;
/// - a password that was right once is right at once when it comes again: after a restart of the
///   server all clients come back together, many of them are the same user, and those that give up
///   during their comparison dial again.
///
/// The wait has no time limit, because it is not the connection's fault. It ends after one turn of
/// all addresses for each earlier question of its own address.
///
/// Bound:  one question for each connection, as many again of closed ones, and kRememberedMax
///         passwords. An address that sends a wrong password keeps only its first `crowd_max`
///         questions, or it could occupy all connections of the server for hours.
/// Thread: one. Pure.
class PasswordQueue {
 public:
  static constexpr size_t kRememberedMax = 65536;

  /// The asker keeps it for as long as it wants the answer, and may drop it on any thread.
  using Ticket = std::shared_ptr<const char>;
  static Ticket NewTicket() { return std::make_shared<const char>(); }

  /// The connection that waits for the answer.
  struct Asker {
    uint64_t client = 0;
    uint64_t check = 0;  // its number for this question
    unsigned shard = 0;
  };
  struct Question {
    std::string password;
    std::string hash;
    std::string alternate_hash;  // empty: none
    std::string address;         // of the peer, without the port
    Ticket::weak_type ticket;
    Asker asker;
  };
  /// A comparison to be made.
  struct Comparison {
    std::string key;
    std::string password;
    std::string hash;
    std::string alternate_hash;
  };
  enum class Outcome : uint8_t {
    kWrong,
    kRight,
    kCrowdedOut,  // it was not compared: see Bound
  };
  struct Answer {
    Asker asker;
    Outcome outcome = Outcome::kWrong;
  };

  explicit PasswordQueue(size_t crowd_max);

  /// Returns true if the password is known to be right. Otherwise the answer comes with Finish().
  bool Ask(Question question);
  /// Takes the next comparison out of the queue. Returns nothing if none is wanted any more.
  std::optional<Comparison> Next();
  /// Ends a comparison. Returns the answers for all that wait for it, and for those crowded out.
  std::vector<Answer> Finish(const std::string& key, bool right);

  /// The questions that it holds.
  size_t size() const { return waiters_.size(); }

 private:
  using Number = uint64_t;  // of a question, in the order of arrival
  struct Waiter {
    std::string key;
    std::string address;
    Ticket::weak_type ticket;
    Asker asker;
  };
  struct Open {
    Comparison comparison;
    bool is_in_work = false;
    std::set<Number> waiters;
  };

  /// A digest that reveals neither password nor hash.
  std::string KeyOf(const Question& question) const;
  /// Forgets a question, and its comparison if nobody else waits for that.
  Waiter Remove(Number number);
  void RemoveAbandonedOf(const std::set<Number>& numbers);
  void RemoveAbandoned();

  const size_t crowd_max_;
  const std::string salt_;
  absl::flat_hash_set<std::string> right_;       // keys
  absl::flat_hash_map<std::string, Open> open_;  // by key; those that wait, and those in work
  std::map<Number, Waiter> waiters_;
  // By address, the questions whose comparison has not begun. A line may be empty until its turn.
  absl::flat_hash_map<std::string, std::set<Number>> lines_;
  std::deque<std::string> turns_;  // the addresses in lines_
  Number last_number_ = 0;
  size_t asks_until_sweep_ = 0;
};

}  // namespace martlet::auth
