// Topics as subjects, and back.
//
// A level is a token. In a token, `/` escapes what a subject cannot hold:
//
//   level   (empty)  a.b    a b    *     >
//   token   /        a//b   a/sb   /w    /g
//
// The first two are nats-server's. It refuses blanks, and takes `*` and `>` for wildcards.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace martlet::mqtt {

/// Makes `subject` the one of a topic name. False: that is empty, has a wildcard, or is no text.
bool TopicToSubject(std::string_view topic, std::string& subject);
/// The same for a topic filter. False: a wildcard is not a whole level, or `#` not the last one.
bool FilterToSubject(std::string_view filter, std::string& subject);

/// Writes the topic, which is no longer than the subject, and returns its size. 0: a client would
/// refuse it.
size_t PutTopic(std::string_view subject, char* to);
/// Empty: as above.
std::string SubjectToTopic(std::string_view subject);

/// A converted filter. `$share.g.f` is the filter `f` in the queue group `g`.
struct FilterParts {
  std::string_view subject;  // empty: a shared filter that lacks a part
  std::string_view group;    // empty: it is not shared
  std::string_view parent;   // `x/#` also matches `x`; empty: there is none
};
FilterParts SplitFilter(std::string_view key);

/// Whether the filter must not match the subject: wildcards leave out a first level with a `$`.
constexpr bool HidesFromWildcard(std::string_view filter, std::string_view subject) {
  return subject.starts_with('$') && (filter == ">" || filter == "*" || filter.starts_with("*."));
}

/// Whether servers read what is published there, so that no device may.
constexpr bool IsServerSubject(std::string_view subject) {
  if (!subject.starts_with('$')) return subject.starts_with("_GR_.");
  if (subject.starts_with("$SYS.broker.connection.")) return false;  // a bridge tells its state
  const std::string_view root = subject.substr(0, subject.find('.'));
  return root == "$MQTT" || root == "$JS" || root == "$JSC" || root == "$NRG" || root == "$SYS" ||
         root == "$share" || root == "$GR";
}

}  // namespace martlet::mqtt
