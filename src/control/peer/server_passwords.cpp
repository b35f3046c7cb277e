#include "control/peer/server_passwords.h"

#include <cstdint>
#include <utility>

namespace martlet::control {

// Nobody is crowded out here, because the ports limit the links that have not logged in.
ServerPasswords::ServerPasswords() : threads_("passwords", 1, Scheduling::kUsual, SIZE_MAX) {}

std::optional<cluster::PasswordChecked> ServerPasswords::Ask(cluster::CheckPassword check,
                                                             Links& links) {
  const Links::Link* const link = links.Find(check.link);
  if (link == nullptr) return std::nullopt;
  const bool is_known = threads_.Ask({.password = std::move(check.password),
                                      .hash = std::move(check.hash),
                                      .alternate_hash = std::move(check.alternate_hash),
                                      .address = link->remote.ip,
                                      .ticket = links.RenewTicket(check.link),
                                      .asker = {.client = check.link, .check = check.check}});
  if (!is_known) return std::nullopt;
  return cluster::PasswordChecked{.link = check.link, .check = check.check, .right = true};
}

std::vector<cluster::PasswordChecked> ServerPasswords::TakeAnswers() {
  std::vector<cluster::PasswordChecked> verdicts;
  for (const auto& [asker, outcome] : threads_.TakeAnswers()) {
    verdicts.push_back({.link = asker.client,
                        .check = asker.check,
                        .right = outcome == auth::PasswordQueue::Outcome::kRight});
  }
  return verdicts;
}

}  // namespace martlet::control
