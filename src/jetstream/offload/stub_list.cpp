#include "jetstream/offload/stub_list.h"

#include "jetstream/shared/wire.h"

namespace martlet::jetstream {

void StubList::Add(const store::StoredMessage& message) {
  WireWriter(bytes_).WriteAll(message.sequence, message.time_ns, message.subject, message.headers,
                              message.body_bytes());
}

bool StubList::ForEach(absl::FunctionRef<bool(const store::StoredMessage&)> visit) const {
  store::StoredMessage stub;
  for (WireReader wire(bytes_); !wire.at_end();) {
    wire.ReadAll(stub.sequence, stub.time_ns, stub.subject, stub.headers,
                 stub.stub_bytes.emplace());
    if (!visit(stub)) return false;
  }
  return true;
}

std::vector<store::StoredMessage> StubList::Views() const {
  std::vector<store::StoredMessage> stubs;
  ForEach([&](const store::StoredMessage& stub) {
    stubs.push_back(stub);
    return true;
  });
  return stubs;
}

}  // namespace martlet::jetstream
