#include "companion/doctor/netlink.h"

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <libmnl/libmnl.h>
#include <linux/ethtool_netlink.h>
#include <linux/genetlink.h>
#include <map>
#include <memory>
#include <net/if.h>
#include <optional>
#include <string>
#include <vector>

#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>

namespace martlet::doctor {
namespace {

// The attributes of one answer that are numbers.
using Numbers = std::map<uint16_t, uint32_t>;

int KeepNumber(const nlattr* attribute, void* numbers) {
  const uint16_t bytes = mnl_attr_get_payload_len(attribute);
  const auto keep = [&](uint32_t value) {
    (*static_cast<Numbers*>(numbers))[mnl_attr_get_type(attribute)] = value;
  };
  if (bytes == 1) keep(mnl_attr_get_u8(attribute));
  if (bytes == 2) keep(mnl_attr_get_u16(attribute));
  if (bytes == 4) keep(mnl_attr_get_u32(attribute));
  return MNL_CB_OK;
}

int KeepAnswer(const nlmsghdr* message, void* answers) {
  return mnl_attr_parse(message, sizeof(genlmsghdr), KeepNumber,
                        &static_cast<std::vector<Numbers>*>(answers)->emplace_back());
}

struct Answers {
  int error = 0;
  std::vector<Numbers> messages;
};
using PutAttributes = std::function<void(nlmsghdr*)>;

Answers Exchange(uint16_t family, uint8_t command, uint16_t flags, const PutAttributes& put) {
  const std::unique_ptr<mnl_socket, int (*)(mnl_socket*)> socket(
      mnl_socket_open2(NETLINK_GENERIC, SOCK_CLOEXEC), mnl_socket_close);
  if (socket == nullptr) return {errno};
  std::vector<char> buffer(32768);  // the most that the kernel sends at once
  nlmsghdr* request = mnl_nlmsg_put_header(buffer.data());
  request->nlmsg_type = family;
  request->nlmsg_flags = NLM_F_REQUEST | flags;
  *static_cast<genlmsghdr*>(mnl_nlmsg_put_extra_header(request, sizeof(genlmsghdr))) = {
      .cmd = command, .version = 1};
  put(request);
  if (mnl_socket_sendto(socket.get(), request, request->nlmsg_len) < 0) return {errno};
  Answers answers;
  for (int step = MNL_CB_OK; step != MNL_CB_STOP;) {
    const ssize_t got = mnl_socket_recvfrom(socket.get(), buffer.data(), buffer.size());
    if (got < 0) return {errno};
    step = mnl_cb_run(buffer.data(), static_cast<size_t>(got), 0, 0, KeepAnswer, &answers.messages);
    if (step == MNL_CB_ERROR) return {errno};
  }
  return answers;
}

Answers AskFamily(const char* name, uint8_t command, uint16_t flags, const PutAttributes& put) {
  Answers family = Exchange(GENL_ID_CTRL, CTRL_CMD_GETFAMILY, NLM_F_ACK, [name](nlmsghdr* request) {
    mnl_attr_put_strz(request, CTRL_ATTR_FAMILY_NAME, name);
  });
  if (family.messages.empty()) return {family.error == ENOENT ? EPROTONOSUPPORT : family.error};
  return Exchange(static_cast<uint16_t>(family.messages[0][CTRL_ATTR_FAMILY_ID]), command, flags,
                  put);
}

// The header has the same attribute number in all of ethtool's requests.
void PutCard(nlmsghdr* request, const std::string& card) {
  nlattr* header = mnl_attr_nest_start(request, ETHTOOL_A_CHANNELS_HEADER);
  mnl_attr_put_strz(request, ETHTOOL_A_HEADER_DEV_NAME, card.substr(0, IF_NAMESIZE).c_str());
  mnl_attr_nest_end(request, header);
}

}  // namespace

absl::StatusOr<std::string> ReadCardSetting(const std::string& card, const CardSetting& setting) {
  Answers answers = AskFamily(ETHTOOL_GENL_NAME, setting.get, NLM_F_ACK,
                              [&](nlmsghdr* request) { PutCard(request, card); });
  if (answers.error != 0 && answers.error != EOPNOTSUPP)
    return host::SystemError("the driver of " + card,
                             answers.error == ENODEV ? ENOENT : answers.error);
  if (answers.messages.empty() || !answers.messages[0].contains(setting.attribute))
    return kUnsupported;
  return std::to_string(answers.messages[0][setting.attribute]);
}

absl::Status WriteCardSetting(const std::string& card, const CardSetting& setting,
                              const std::string& value) {
  const std::string what = absl::StrCat(setting.name, " of ", card);
  const std::optional<int64_t> number = host::ParseNumber(value);
  if (!number || setting.set == 0) return host::SystemError(what, EINVAL);
  const Answers answers =
      AskFamily(ETHTOOL_GENL_NAME, setting.set, NLM_F_ACK, [&](nlmsghdr* request) {
        PutCard(request, card);
        if (setting.is_switch) return mnl_attr_put_u8(request, setting.attribute, *number != 0);
        mnl_attr_put_u32(request, setting.attribute, static_cast<uint32_t>(*number));
      });
  return answers.error == 0 ? absl::OkStatus() : host::SystemError(what, answers.error);
}

absl::StatusOr<std::string> ReadCardInterrupts(const std::string& card) {
  // From linux/netdev.h, which older distributions lack.
  constexpr uint8_t kNapiGet = 11;
  constexpr uint16_t kInterface = 1, kId = 2, kInterrupt = 3;
  const unsigned index = ::if_nametoindex(card.c_str());
  Answers answers = AskFamily("netdev", kNapiGet, NLM_F_DUMP, [index](nlmsghdr* request) {
    mnl_attr_put_u32(request, kInterface, index);
  });
  std::map<uint32_t, uint32_t> by_id;  // drivers create the instances in the order of their queues
  for (Numbers& napi : answers.messages) {
    if (napi[kInterface] == index && napi.contains(kInterrupt)) by_id[napi[kId]] = napi[kInterrupt];
  }
  if (by_id.empty()) return absl::NotFoundError("the driver does not tell its interrupts");
  std::string lines;
  for (const auto& [id, interrupt] : by_id)
    absl::StrAppend(&lines, lines.empty() ? "" : "\n", interrupt);
  return lines;
}

}  // namespace martlet::doctor
