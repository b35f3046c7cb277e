// The first steps of the requests about one stream.
#pragma once

#include <string>

#include "jetstream/api/api.h"

namespace martlet::jetstream {

/// Null: the answer says so.
inline Stream* FindStream(const ApiRequest& request, ApiAnswer& answer) {
  Stream* const stream = request.account.Find(request.names[0]);
  if (stream == nullptr) answer.Fail(StreamNotFound());
  return stream;
}

/// False: the answer says why.
template <class Body>
bool ReadBody(const ApiRequest& request, ApiAnswer& answer, Body& body) {
  const std::string wrong = ReadFields(request.message.body, request.rules, body);
  if (!wrong.empty()) answer.Fail(InvalidJson(wrong));
  return wrong.empty();
}

}  // namespace martlet::jetstream
