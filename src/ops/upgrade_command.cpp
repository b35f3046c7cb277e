#include "ops/upgrade_command.h"

#include <algorithm>
#include <array>

#include "base/go_text.h"
#include "json/reader.h"
#include "json/writer.h"

namespace martlet::ops {
namespace {

constexpr std::array<std::string_view, 4> kUpgradeActions = {"reserve", "release", "check",
                                                             "upgrade"};

}  // namespace

absl::StatusOr<UpgradeCommand> UpgradeCommand::Read(std::string_view json) {
  UpgradeCommand command;
  size_t action = kUpgradeActions.size();
  int64_t id = 0;
  absl::Status status;
  const auto read = json::ReadObject(json, [&](std::string_view name, const json::Value& value) {
    const std::string_view text = value.kind == json::Kind::kString ? value.text : "";
    if (name == "action") {
      action =
          static_cast<size_t>(std::ranges::find(kUpgradeActions, text) - kUpgradeActions.begin());
    } else if (name == "holder") {
      command.holder = text;
    } else if (name == "id") {
      id = value.AsInt().value_or(0);
    } else {
      status.Update(absl::InvalidArgumentError("unknown field " +
                                               base::GoQuote(name.substr(0, kHolderBytesMax))));
    }
  });
  status.Update(read.status());
  if (!status.ok()) return status;
  if (action == kUpgradeActions.size())
    return absl::InvalidArgumentError("action must be reserve, release, check or upgrade");
  command.action = static_cast<Action>(action);
  if (command.holder.empty() || command.holder.size() > kHolderBytesMax) {
    return absl::InvalidArgumentError("holder must be a text of 1 to " +
                                      std::to_string(kHolderBytesMax) + " bytes");
  }
  if (!command.has_result()) return command;
  if (id < 1 || id > kIdMax)
    return absl::InvalidArgumentError("id must be a number from 1 to " + std::to_string(kIdMax));
  command.id = static_cast<uint32_t>(id);
  return command;
}

std::string UpgradeCommand::Write() const {
  std::string text;
  json::Writer json(text);
  json.BeginObject();
  json.Member("action", kUpgradeActions[static_cast<size_t>(action)]);
  json.Member("holder", std::string_view(holder));
  if (has_result()) json.Member("id", uint64_t{id});
  json.EndObject();
  return text;
}

bool UpgradeReservation::Take(std::string_view holder, uint64_t now_ms) {
  if (now_ms < until_ms_ && holder != holder_) return false;
  holder_ = holder;
  until_ms_ = now_ms + kDurationMs;
  return true;
}

void UpgradeReservation::Release(std::string_view holder) {
  if (holder == holder_) *this = {};
}

void UpgradeReservation::Export(handover::Writer& out, uint64_t now_ms) const {
  out.Text(holder_);
  out.Number(until_ms_ - std::min(until_ms_, now_ms));
}

void UpgradeReservation::Import(handover::Reader& in, uint64_t now_ms) {
  holder_ = in.Text();
  until_ms_ = now_ms + std::min(in.Number(), kDurationMs);
}

}  // namespace martlet::ops
