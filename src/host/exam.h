// One run of one check: what it reads, and what it concludes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "host/setup.h"

namespace martlet::host {

/// In rising order of weight. A note costs something that this profile does not care about.
enum class State : uint8_t { kSkipped, kGood, kNote, kUnknown, kWarn, kBad };

/// A value that a file of the tree should have.
struct Change {
  std::string path;
  std::string value;
  friend bool operator==(const Change&, const Change&) = default;
};

struct Finding {
  State state = State::kGood;
  std::string found;            // for kSkipped and kUnknown, the reason
  std::vector<Change> changes;  // the remedy, as far as `martlet tune` can apply it
  Texts advice;                 // commands or steps for the operator
  Texts lasting_advice;         // the same, to outlast a reboot
};

/// Gives a check typed access to a tree and collects its finding.
///
/// A read that fails, or finds nonsense, returns a harmless value and makes the whole finding
/// kUnknown, without a remedy. So checks handle no errors, and none can call such a host good.
///
/// Lifetime:   borrows the tree and the setup.
class Exam {
 public:
  Exam(Tree& tree, const Setup& setup, std::string card = "")
      : tree_(tree), setup_(setup), card_(std::move(card)) {}

  const Setup& setup() const { return setup_; }
  const std::string& card() const { return card_; }
  void set_card(const std::string& card) { card_ = card; }
  std::string CardFile(const std::string& name) const {
    return "/sys/class/net/" + card_ + "/" + name;
  }

  /// False only if the file or folder is certainly absent.
  bool Has(const std::string& path);
  bool HasFolder(const std::string& path);
  /// False also for a file, and for a folder that cannot be listed.
  bool CanList(const std::string& path) { return tree_.List(path).ok(); }
  /// May be empty, unlike the results of the functions below.
  std::string Text(const std::string& path);
  Texts Lines(const std::string& path);
  /// The selected word, which must be among the blank-separated `known`.
  std::string Choice(const std::string& path, const char* known);
  int64_t Number(const std::string& path);
  /// The number in `words[index]`, which came from `path`.
  int64_t NumberAt(const Texts& words, size_t index, const std::string& path, int base = 10);
  /// The words after `label` in the line that begins with it.
  Texts Row(const std::string& path, const std::string& label);
  Cpus CpuList(const std::string& path);
  Cpus CpuListOrNone(const std::string& path);
  Cpus CpuMask(const std::string& path);
  /// The plain names in a folder that begin with `prefix`.
  Texts Names(const std::string& path, const char* prefix = "");

  void Nonsense(const std::string& path) { Fail(path + ": unexpected content"); }
  void Fail(const std::string& reason);
  /// Of several reports, the first of the greatest weight stands.
  void Report(State state, const std::string& found);
  void Set(const std::string& path, const std::string& value) {
    finding_.changes.push_back({path, value});
  }
  void Advise(const std::string& step) { finding_.advice.push_back(step); }
  void AdviseLasting(const std::string& step) { finding_.lasting_advice.push_back(step); }

  /// Has a remedy only if there is something to mend. `found` is safe to print.
  Finding Conclude() const;

 private:
  Tree& tree_;
  const Setup& setup_;
  std::string card_;
  std::string failure_;
  Finding finding_{.state = State::kSkipped};
};

/// kBad, kWarn or kGood.
inline State Grade(bool bad, bool warn) {
  return bad ? State::kBad : warn ? State::kWarn : State::kGood;
}

}  // namespace martlet::host
