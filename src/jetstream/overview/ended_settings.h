// The diagnosis of a stream or consumer whose `martlet.` settings an update has ended. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include <absl/strings/str_cat.h>

#include "base/printable.h"
#include "jetstream/own_metadata.h"
#include "metrics/diagnosis.h"

namespace martlet::jetstream {

/// The kinds for a consumer, and for a stream.
inline constexpr std::string_view kSettingEnded = "setting_ended";
inline constexpr std::string_view kOffloadEnded = "offload_ended";

/// `consumer` is empty if the metadata is that of the stream.
inline std::optional<metrics::Diagnosis> DiagnoseEndedSettings(std::string_view account,
                                                               std::string_view stream,
                                                               std::string_view consumer,
                                                               const Metadata& metadata) {
  constexpr size_t kBytesMax = 512;
  const std::string ended = EndedSettings(metadata);
  if (ended.empty()) return std::nullopt;
  const std::string text = absl::StrCat(
      consumer.empty() ? "Stream " : "Consumer " + std::string(consumer) + " of stream ",
      std::string(stream), " (account ", std::string(account), ") no longer has ",
      ended.substr(0, kBytesMax), ": an update has replaced its metadata.",
      consumer.empty() ? " New messages stay on the local disk." : "");
  metrics::Diagnosis found = {
      .kind = consumer.empty() ? kOffloadEnded : kSettingEnded,
      .text = {},
      .fix =
          "Set these keys again, together with martlet.pinned=true, so that the create-or-update "
          "of an application keeps them. If they were meant to end, update it with "
          "martlet.pinned=false.",
      .account = std::string(account),
      .stream = std::string(stream),
      .consumer = std::string(consumer)};
  // Clients choose names and values, and `martlet diagnose` prints them on a terminal.
  base::AppendPrintable(text, found.text);
  return found;
}

}  // namespace martlet::jetstream
