#include "transport/layer.h"

#include <cctype>
#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "fake_server.h"
#include "session/client/client_session.h"
#include "shard/connection.h"

namespace martlet::shard {
namespace {

// Exchanges upper and lower case in both directions. A '!' is an error.
class SwapCase final : public transport::Layer {
 public:
  std::optional<End> Decode(std::string_view bytes, Sink plain, Sink) override {
    if (bytes == "!") return End{.error = "no shouting"};
    plain(Swapped(bytes));
    return std::nullopt;
  }
  bool is_open() const override { return true; }
  void Encode(std::span<const iovec> plain, Sink wire) override {
    for (const iovec& part : plain)
      wire(Swapped({static_cast<const char*>(part.iov_base), part.iov_len}));
  }
  void Close(proto::CloseReason, Sink) override {}

 private:
  static std::string Swapped(std::string_view bytes) {
    std::string text(bytes);
    for (char& c : text) {
      if (std::isalpha(static_cast<unsigned char>(c)) != 0) c ^= 'a' ^ 'A';
    }
    return text;
  }
};

// All that a new transport needs beside its layer. The session is the ordinary one.
class ToyConnection final : public Connection {
 public:
  ToyConnection(Shard& shard, base::UniqueFd fd)
      : Connection(shard, std::move(fd), client_), client_(shard.context(), *this, 1000, {}) {
    SetLayer(std::make_unique<SwapCase>());
    client_.Start(false);
    Open();
  }

 private:
  void LeaveBooks() override { client_.Detach(); }

  session::ClientSession client_;
};

TEST(Layer, ANewOneCarriesAnOrdinarySession) {
  Shards server(1);
  Shard& shard = *server.shards[0];
  const base::UniqueFd port = io::FakeKernel::Listen();
  Acceptor acceptor(
      1,
      {.accepted = [&](base::UniqueFd fd) { shard.Own(new ToyConnection(shard, std::move(fd))); },
       .failed = [](int, uint64_t) { ADD_FAILURE(); },
       .stopped = [] {}});
  acceptor.Start(shard.loop(), shard.context().timers, port.get());
  io::FakePeer& toy = server.kernel.Connect(port.get());
  toy.Send("connect {\"VERBOSE\":FALSE}\r\nsub NEWS 1\r\n");
  server.kernel.Settle();
  acceptor.Stop();
  EXPECT_TRUE(toy.Take().starts_with("info {"));

  server.Connect(Pub("news", "Hello"));
  EXPECT_EQ(toy.Take(), "msg NEWS 1 5\r\nhELLO\r\n");

  toy.Send("!");
  server.kernel.Advance(1000);
  EXPECT_TRUE(toy.sees_end());
  EXPECT_EQ(Count(server.LogText(), "no shouting"), 1);
}

}  // namespace
}  // namespace martlet::shard
