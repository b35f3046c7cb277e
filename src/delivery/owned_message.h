// A message that the server has composed or changed, away from the path of ordinary ones.
#pragma once

#include <string>
#include <string_view>

#include "delivery/message.h"

namespace martlet::delivery {

class OwnedMessage {
 public:
  /// Takes all but the payload from `like`.
  OwnedMessage(const Message& like, std::string_view headers, std::string_view body)
      : account_(like.account),
        is_private_(like.is_private),
        trail_bytes_(like.trail_bytes),
        header_bytes_(static_cast<uint32_t>(headers.size())),
        subject_(like.subject),
        reply_(like.reply),
        shown_subject_(like.shown_subject),
        origin_and_trail_(like.origin_and_trail()),
        header_size_(headers.empty() ? "" : std::to_string(headers.size())),
        size_(std::to_string(headers.size() + body.size())) {
    line_.reserve(headers.size() + body.size() + 2);
    line_.append(headers).append(body).append("\r\n");
  }

  /// Valid as long as this.
  Message view() const {
    return {.account = account_,
            .is_private = is_private_,
            .trail_bytes = trail_bytes_,
            .leaf_origin_bytes = static_cast<uint16_t>(origin_and_trail_.size() - trail_bytes_),
            .subject = subject_,
            .shown_subject = shown_subject_,
            .reply = reply_,
            .header_size_text = header_size_,
            .size_text = size_,
            .header_bytes = header_bytes_,
            .payload = {line_.data(), line_.size() - 2},
            .leaf_origin_data = origin_and_trail_.data()};
  }

 private:
  subject::AccountId account_;
  bool is_private_;
  uint8_t trail_bytes_;
  uint32_t header_bytes_;
  std::string subject_;
  std::string reply_;
  std::string shown_subject_;
  std::string origin_and_trail_;
  std::string header_size_;
  std::string size_;
  std::string line_;
};

}  // namespace martlet::delivery
