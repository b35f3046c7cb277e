// The keys in the metadata of streams and consumers that begin with `martlet.`. Pure.
#pragma once

#include <initializer_list>
#include <map>
#include <string>
#include <string_view>

namespace martlet::jetstream {

using Metadata = std::map<std::string, std::string>;

/// Lists the features that are in force. It is only shown, and ignored in a request.
inline constexpr const char* kActiveKey = "martlet.active";
inline constexpr const char* kActiveKeyForJava = "_nats.martlet.active";
/// `true`: the settings that an update leaves out stay. `false`: they end, and that is intended.
inline constexpr const char* kPinnedKey = "martlet.pinned";
/// Followed by the key of a setting that an update has ended without `martlet.pinned=false`. The
/// value is the one that it had. Only the server writes these keys, and an info omits them.
inline constexpr std::string_view kEndedPrefix = "_nats.martlet.ended.";

/// The key that a client gets in CONSUMER.INFO. Java's `subscribe()` refuses an existing consumer
/// whose metadata differs from that of its options, unless the keys begin with `_nats.`.
const char* ActiveKeyFor(std::string_view request_headers);

/// Names the first key of ours that would have no effect, or returns an empty text. Those that
/// `stored` has pass, because earlier releases have accepted any; it may be null.
std::string CheckOwnKeys(const Metadata& metadata, std::initializer_list<std::string_view> known,
                         const Metadata* stored);

std::string BadMetadataValue(std::string_view key, std::string_view value,
                             std::string_view expected);

/// Completes the metadata of a request for an existing stream or consumer: with the pinned
/// settings, or else with the record of those that have ended. Repeating it changes nothing.
void KeepPinnedSettings(const Metadata& stored, Metadata& wanted);

/// Such as `martlet.order_by=subject, martlet.dead_letter=term`; empty: none has ended.
std::string EndedSettings(const Metadata& metadata);
void EraseEndedSettings(Metadata& metadata);

}  // namespace martlet::jetstream
