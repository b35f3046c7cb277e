#include "transport/tls_record_layer.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <gtest/gtest.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include "rounds.h"
#include "tls_forger.h"
#include "transport/openssl.h"
#include "transport/pem_files.h"
#include "transport/tls_channel.h"

namespace martlet::transport {
namespace {

using namespace std::string_literals;

std::string FromHex(std::string_view hex) {
  std::string bytes;
  for (size_t i = 0; i < hex.size(); i += 2)
    bytes += static_cast<char>(std::stoi(std::string(hex.substr(i, 2)), nullptr, 16));
  return bytes;
}

// One end of a connection: OpenSSL at first, and a record layer from its first upgrade on.
class TlsEnd {
 public:
  explicit TlsEnd(const TlsState& state) : layer_(std::make_unique<TlsRecordLayer>(state)) {}
  explicit TlsEnd(bool is_server, TlsContext::Secrets secrets = TlsContext::Secrets::kCaptured)
      : channel_(std::make_unique<TlsChannel>(
            Context(secrets),
            is_server ? std::vector<std::string>() : std::vector<std::string>{"localhost"})) {
    if (!is_server) channel_->Begin(AppendTo{wire_});
  }

  void Feed(std::string_view bytes) {
    if (!end.empty() || bytes.empty()) return;
    if (layer_ != nullptr) {
      if (const auto ended = layer_->Decode(bytes, AppendTo{plain}, AppendTo{wire_}))
        end = ended->error.empty() ? "closed" : ended->error;
    } else if (const auto ended = channel_->Read(bytes, AppendTo{plain}, AppendTo{wire_})) {
      end =
          ended->kind == TlsChannel::End::Kind::kClosed ? "closed" : "read error: " + ended->error;
    }
  }
  /// Returns TakeOutput().
  std::string Write(std::string text) {
    const iovec part = {text.data(), text.size()};
    layer_ != nullptr ? layer_->Encode({&part, 1}, AppendTo{wire_})
                      : channel_->Write({&part, 1}, AppendTo{wire_});
    return TakeOutput();
  }
  std::string Close() {
    layer_ != nullptr ? layer_->Close(proto::CloseReason::kServerShutdown, AppendTo{wire_})
                      : channel_->Close(AppendTo{wire_});
    return TakeOutput();
  }
  std::string TakeOutput() { return std::exchange(wire_, {}); }

  bool can_stay() const {
    return layer_ != nullptr ? layer_->needs() == handover::kTls : channel_->is_exportable();
  }
  TlsState Export() { return layer_ != nullptr ? ExportedState(*layer_) : channel_->TakeState(); }
  void Upgrade() {
    TlsState state = Export();
    layer_ = std::make_unique<TlsRecordLayer>(ExportedState(state));
  }

  static std::shared_ptr<const TlsContext> Context(TlsContext::Secrets secrets) {
    const auto make = [](TlsContext::Secrets wanted) {
      const KeptPemFiles kept(Files());
      return *TlsContext::Create({.certificates = {{"cert", "key"}}, .insecure = true}, wanted);
    };
    static const auto capturing = make(TlsContext::Secrets::kCaptured);
    return secrets == TlsContext::Secrets::kCaptured ? capturing : make(secrets);
  }
  static KeptPemFiles::Files& Files() {
    static KeptPemFiles::Files files = [] {
      const auto [key, certificate] = Identity();
      const OpensslPtr<BIO> text(::BIO_new(::BIO_s_mem()));
      ::PEM_write_bio_X509(text.get(), certificate);
      ::PEM_write_bio_PrivateKey(text.get(), key, nullptr, nullptr, 0, nullptr, nullptr);
      const std::string pem = Drain(text.get());
      return KeptPemFiles::Files{{"cert", pem}, {"key", pem}};
    }();
    return files;
  }
  static std::pair<EVP_PKEY*, X509*> Identity() {
    static const OpensslPtr<EVP_PKEY> key(::EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
    static const OpensslPtr<X509> certificate = [] {
      OpensslPtr<X509> made(::X509_new());
      ::X509_gmtime_adj(::X509_getm_notBefore(made.get()), 0);
      ::X509_gmtime_adj(::X509_getm_notAfter(made.get()), 86400);
      ::X509_set_pubkey(made.get(), key.get());
      ::X509_sign(made.get(), key.get(), nullptr);
      return made;
    }();
    return {key.get(), certificate.get()};
  }
  static std::string Drain(BIO* bio) {
    std::string bytes(::BIO_ctrl_pending(bio), '\0');
    ::BIO_read(bio, bytes.data(), static_cast<int>(bytes.size()));
    return bytes;
  }

  std::string plain;
  std::string end;  // empty: it is open

 private:
  struct AppendTo {
    void operator()(std::string_view bytes) const { text += bytes; }
    std::string& text;
  };

  std::unique_ptr<TlsChannel> channel_;
  std::unique_ptr<TlsRecordLayer> layer_;
  std::string wire_;
};

// The other end, with nothing but OpenSSL.
class OpensslPeer {
 public:
  OpensslPeer(bool is_server, const char* suite) {
    static const OpensslPtr<SSL_CTX> context(::SSL_CTX_new(::TLS_method()));
    ssl_.reset(::SSL_new(context.get()));
    ::SSL_set_bio(ssl(), ::BIO_new(::BIO_s_mem()), ::BIO_new(::BIO_s_mem()));
    ::SSL_set_ciphersuites(ssl(), suite);
    ::SSL_set_msg_callback(ssl(), Count);
    SSL_set_msg_callback_arg(ssl(), this);
    if (is_server) {
      const auto [key, certificate] = TlsEnd::Identity();
      ::SSL_use_cert_and_key(ssl(), certificate, key, nullptr, 1);
    }
    is_server ? ::SSL_set_accept_state(ssl()) : ::SSL_set_connect_state(ssl());
  }

  SSL* ssl() { return ssl_.get(); }
  void ShakeHands(TlsEnd& other) {
    for (int flight = 0; flight < 3; ++flight) {
      Feed(other.TakeOutput());
      other.Feed(TakeOutput());
    }
    CHECK(::SSL_is_init_finished(ssl()) == 1 && other.end.empty());
  }
  void Feed(std::string_view bytes) {
    ::BIO_write(::SSL_get_rbio(ssl()), bytes.data(), static_cast<int>(bytes.size()));
    ::ERR_clear_error();
    std::string buffer(1 << 14, '\0');
    size_t got = 0;
    while (::SSL_read_ex(ssl(), buffer.data(), buffer.size(), &got) == 1)
      plain.append(buffer, 0, got);
    error = ::SSL_get_error(ssl(), 0);
  }
  std::string Write(std::string_view text) {
    CHECK(::SSL_write(ssl(), text.data(), static_cast<int>(text.size())) > 0);
    return TakeOutput();
  }
  std::string UpdateKey(int request) {
    CHECK(::SSL_key_update(ssl(), request) == 1 && ::SSL_do_handshake(ssl()) == 1);
    return TakeOutput();
  }
  std::string TakeOutput() { return TlsEnd::Drain(::SSL_get_wbio(ssl())); }

  std::string plain;
  int error = 0;
  int updates_received = 0;

 private:
  static void Count(int is_sent, int, int kind, const void* data, size_t, SSL*, void* peer) {
    if (is_sent == 0 && kind == SSL3_RT_HANDSHAKE &&
        *static_cast<const char*>(data) == SSL3_MT_KEY_UPDATE) {
      ++static_cast<OpensslPeer*>(peer)->updates_received;
    }
  }

  OpensslPtr<SSL> ssl_;
};

// Vectors: RFC 8448 (M. Thomson, "Example Handshake Traces for TLS 1.3"), section 3 --------------

class TlsVectorsTest : public testing::Test {
 protected:
  TlsVectorsTest() {
    for (char c = 0; c < 50; ++c) data_ += c;
    const auto set = [](TlsState::Direction& direction, std::string_view hex) {
      std::ranges::copy(FromHex(hex), direction.secret.begin());
    };
    set(server_.send, "a11af9f05531f856ad47116b45a950328204b4f44bfb6b3a4b4f1f3fcb631643");
    set(server_.receive, "9e40646ce79a7f9dc05af8889bce6552875afa0b06df0087f792ebb7c17504a5");
  }

  TlsState server_;
  std::string data_;
  const std::string ticket_ = FromHex(
      "17030300de3a6b8f90414a97d6959c3487680de5134a2b240e6cffac116e95d41d6af8f6b580dcf3d11d63c758db"
      "289a015940252f55713e061dc13e078891a38efbcf5753ad8ef170ad3c7353d16d9da773b9ca7f2b9fa1b6c0d4a3"
      "d03f75e09c30ba1e62972ac46f75f7b981be63439b2999ce13064615139891d5e4c5b406f16e3fc181a77ca47584"
      "0025db2f0a77f81b5ab05b94c01346755f69232c86519d86cbeeac87aac347d143f9605d64f650db4d023e70e952"
      "ca49fe5137121c74bc2697687e248746d6df353005f3bce18696129c8153556b3b6c6779b37bf15985684f");
  const std::string client_data_ = FromHex(
      "1703030043a23f7054b62c94d0affafe8228ba55cbefacea42f914aa66bcab3f2b9819a8a5b46b395bd54a9a2044"
      "1e2b62974e1f5a6292a2977014bd1e3deae63aeebb21694915e4");
  const std::string server_data_ = FromHex(
      "17030300432e937e11ef4ac740e538ad36005fc4a46932fc3225d05f82aa1b36e30efaf97d90e6dffc602dcb501a"
      "59a8fcc49c4bf2e5f0a21c0047c2abf332540dd032e167c2955d");
  const std::string client_alert_ = FromHex("1703030013c9872760655666b74d7ff1153efd6db6d0b0e3");
  const std::string server_alert_ = FromHex("1703030013b58fd67166ebf599d24720cfbe7efa7a8864a9");
};

TEST_F(TlsVectorsTest, TheServerReadsAndWritesTheRecordsOfTheTrace) {
  server_.send.sequence = 1;  // after its ticket
  TlsEnd server(server_);
  EXPECT_EQ(server.Write(data_), server_data_);
  server.Feed(client_data_ + client_alert_);
  EXPECT_EQ(server.plain, data_);
  EXPECT_EQ(server.end, "closed");
  EXPECT_EQ(server.Close(), server_alert_);
}

TEST_F(TlsVectorsTest, TheClientReadsAndWritesTheRecordsOfTheTrace) {
  TlsEnd client(Mirrored(server_));
  EXPECT_EQ(client.Write(data_), client_data_);
  client.Feed(ticket_ + server_data_ + server_alert_);
  EXPECT_EQ(client.plain, data_);
  EXPECT_EQ(client.end, "closed");
  EXPECT_EQ(client.Close(), client_alert_);
}

TEST_F(TlsVectorsTest, EachChangedBitEndsTheConnectionBeforeAnyData) {
  for (size_t bit = 0; bit < 8 * client_data_.size(); ++bit) {
    std::string record = client_data_;
    record[bit / 8] = static_cast<char>(record[bit / 8] ^ (1 << (bit % 8)));
    TlsEnd server(server_);
    server.Feed(record + std::string(17'000, 'x'));  // for a length that has grown
    EXPECT_EQ(server.plain, "") << bit;
    EXPECT_TRUE(server.end.starts_with("read error: local error")) << bit;
    EXPECT_FALSE(server.can_stay());
    server.TakeOutput();
    EXPECT_EQ(server.Write("more") + server.Close(), "");
  }
}

TEST_F(TlsVectorsTest, ARepeatedRecordIsRefused) {
  TlsEnd server(server_);
  server.Feed(client_data_ + client_data_);
  EXPECT_EQ(server.plain, data_);
  EXPECT_EQ(server.end, "read error: local error: tls: bad record MAC");
}

TEST_F(TlsVectorsTest, AKeyProtectsNoMoreRecordsThanItsLimit) {
  server_.send.sequence = TlsRecordLayer::kRecordsPerKeyMax - 2;
  TlsForger expected(server_);
  TlsEnd server(server_);
  EXPECT_EQ(server.Write("a"), expected.Seal("a\x17"));
  std::string records = expected.Seal("\x18\0\0\1\0\x16"s);
  expected.UpdateKey();
  records += expected.Seal("b\x17");
  EXPECT_EQ(server.Write("b"), records);
  EXPECT_EQ(server.Export().send.sequence, 1U);
}

TEST_F(TlsVectorsTest, APeerAtTheLimitOfItsKeyIsAskedOnceForANewOne) {
  server_.receive.sequence = TlsRecordLayer::kRecordsPerKeyMax - 1;
  TlsForger client(Mirrored(server_));
  TlsForger expected(server_);
  TlsEnd server(server_);
  server.Feed(client.Seal("a\x17"));
  std::string records = expected.Seal("\x18\0\0\1\1\x16"s);
  expected.UpdateKey();
  records += expected.Seal("b\x17");
  EXPECT_EQ(server.Write("b"), records);
  server.Feed(client.Seal("c\x17"));
  EXPECT_EQ(server.Write("d"), expected.Seal("d\x17"));
  EXPECT_EQ(server.plain, "ac");
}

TEST_F(TlsVectorsTest, ASequenceNumberNeverWraps) {
  server_.send.sequence = server_.receive.sequence = UINT64_MAX;
  EXPECT_EQ(TlsEnd(server_).Write("a"), "");
  TlsEnd server(server_);
  server.Feed(TlsForger(Mirrored(server_)).Seal("a\x17"));
  EXPECT_EQ(server.plain, "");
  EXPECT_NE(server.end, "");
}

TEST_F(TlsVectorsTest, AnExportWipesTheSecrets) {
  const TlsState exported = ExportedState(server_);
  EXPECT_NE(exported.send.secret, TlsState().send.secret);
  EXPECT_EQ(server_.send.secret, TlsState().send.secret);
  EXPECT_EQ(server_.receive.secret, TlsState().send.secret);
}

// Other releases read and write these bytes.
TEST_F(TlsVectorsTest, TheFieldsOfAStateStayTheSame) {
  const auto secret = [](const TlsState::Direction& direction) {
    return "t\x20" + std::string(direction.secret.begin(), direction.secret.begin() + 32);
  };
  server_.due_update = TlsState::Update::kRequesting;
  server_.send.sequence = 5;
  server_.receive.sequence = 6;
  server_.partial_record = "\x17\3";
  server_.partial_message = "\4";
  server_.ticket_bytes_left = 7;
  const std::string fields = "n\2n\x81\x26n\1n\2n\x80\x80\1" + secret(server_.send) + "n\5" +
                             secret(server_.receive) + "n\6t\2\x17\3t\1\4n\7";
  handover::Writer out;
  ExportedState(server_).Export(out);
  EXPECT_EQ(out.bytes().substr(6), fields);
}

TEST_F(TlsVectorsTest, AStateWithoutItsSequenceNumbersIsRefused) {
  const std::string secret(32, 's');
  for (int fields = 0; fields <= 4; ++fields) {
    handover::Writer out;
    for (const uint64_t number : {0x1301U, 1U, 0U, 16384U}) out.Number(number);
    for (int i = 0; i < fields; ++i) i % 2 == 0 ? out.Text(secret) : out.Number(7);
    handover::Failure failure;
    handover::Reader in(out.bytes(), failure);
    TlsState::Import(in);
    EXPECT_EQ(in.ok(), fields == 4);
  }
}

// With OpenSSL as the peer ------------------------------------------------------------------------

class TlsUpgradeTest : public testing::TestWithParam<std::tuple<bool, const char*>> {
 protected:
  static bool is_server() { return std::get<0>(GetParam()); }
  static const char* suite() { return std::get<1>(GetParam()); }
  void ExpectBothWays() {
    end_.plain = peer_.plain = "";
    peer_.Feed(end_.Write("to the peer"));
    end_.Feed(peer_.Write("from the peer"));
    EXPECT_EQ(peer_.plain, "to the peer");
    EXPECT_EQ(end_.plain + end_.end, "from the peer");
  }

  TlsEnd end_{is_server()};
  OpensslPeer peer_{!is_server(), suite()};
};

INSTANTIATE_TEST_SUITE_P(RolesAndSuites, TlsUpgradeTest,
                         testing::Combine(testing::Bool(),
                                          testing::Values("TLS_AES_128_GCM_SHA256",
                                                          "TLS_AES_256_GCM_SHA384",
                                                          "TLS_CHACHA20_POLY1305_SHA256")));

TEST_P(TlsUpgradeTest, ItGoesOnThroughManyUpgradesAndEndsCleanly) {
  EXPECT_FALSE(end_.can_stay());
  peer_.ShakeHands(end_);
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(end_.can_stay());
    end_.Upgrade();
    ExpectBothWays();
  }
  for (const size_t size : {16383U, 16384U, 16385U, 100'000U}) {
    const std::string text(size, 'x');
    end_.plain = peer_.plain = "";
    peer_.Feed(end_.Write(text));
    end_.Feed(peer_.Write(text));
    EXPECT_TRUE(peer_.plain == text && end_.plain == text) << size;
  }
  peer_.Feed(end_.Close());
  EXPECT_EQ(peer_.error, SSL_ERROR_ZERO_RETURN);
}

// Data, padding, both kinds of KeyUpdate and a ticket, with the hand-over from OpenSSL at each
// byte.
TEST_P(TlsUpgradeTest, ItGoesOnFromEachByteOfTheInput) {
  // A handshake for each byte takes long, and the suites differ only in their keys.
  const size_t stride = suite() == "TLS_AES_128_GCM_SHA256"s ? kStride : 13 * kStride;
  for (size_t split = 0;; split += stride) {
    TlsEnd end(is_server());
    OpensslPeer peer(!is_server(), suite());
    peer.ShakeHands(end);
    peer.Feed(end.Write("before "));
    std::string input = peer.Write("a");
    input += peer.UpdateKey(SSL_KEY_UPDATE_NOT_REQUESTED);
    if (!is_server()) ::SSL_new_session_ticket(peer.ssl());
    input += peer.Write("b");
    ::SSL_set_block_padding(peer.ssl(), 16);
    input += peer.UpdateKey(SSL_KEY_UPDATE_REQUESTED);
    input += peer.Write("c");
    if (split > input.size()) break;

    end.Feed(input.substr(0, split / 2));
    end.Feed(input.substr(split / 2, split - split / 2));
    ASSERT_TRUE(end.can_stay()) << split;
    end.Upgrade();
    end.Feed(input.substr(split));
    ASSERT_EQ(end.plain + end.end, "abc") << split;
    peer.Feed(end.Write("after"));
    ASSERT_EQ(peer.plain, "before after") << split;
    ASSERT_EQ(peer.updates_received, 1) << split;
  }
}

TEST_P(TlsUpgradeTest, KeyUpdatesThatOpensslHasAnsweredAreNotAnsweredAgain) {
  peer_.ShakeHands(end_);
  for (int i = 0; i < 3; ++i) {
    end_.Feed(peer_.UpdateKey(SSL_KEY_UPDATE_REQUESTED));
    ExpectBothWays();
  }
  end_.Upgrade();
  ExpectBothWays();
  EXPECT_EQ(peer_.updates_received, 3);
}

TEST_P(TlsUpgradeTest, ManyRequestsForAKeyUpdateGetOneAnswer) {
  peer_.ShakeHands(end_);
  for (int i = 0; i < 3; ++i) {
    end_.Upgrade();
    end_.Feed(peer_.UpdateKey(SSL_KEY_UPDATE_REQUESTED));
    EXPECT_EQ(end_.TakeOutput(), "");
  }
  ExpectBothWays();
  ExpectBothWays();
  EXPECT_EQ(peer_.updates_received, 1);
}

TEST_P(TlsUpgradeTest, ThePeerAnswersARequestForAKeyUpdate) {
  peer_.ShakeHands(end_);
  TlsState state = end_.Export();
  state.due_update = TlsState::Update::kRequesting;
  end_ = TlsEnd(state);
  ExpectBothWays();
  EXPECT_EQ(peer_.updates_received, 1);
  EXPECT_NE(end_.Export().receive.secret, state.receive.secret);
}

TEST_P(TlsUpgradeTest, NothingIsEncryptedAfterAnExport) {
  peer_.ShakeHands(end_);
  TlsEnd next(end_.Export());
  EXPECT_EQ(end_.Write("a") + end_.Close(), "");
  peer_.Feed(next.Write("b"));
  next.Export();
  EXPECT_EQ(next.Write("c") + next.Close(), "");
  EXPECT_EQ(peer_.plain, "b");
}

TEST_P(TlsUpgradeTest, Tls12CannotStay) {
  SSL_set_max_proto_version(peer_.ssl(), TLS1_2_VERSION);
  peer_.ShakeHands(end_);
  ExpectBothWays();
  EXPECT_FALSE(end_.can_stay());
}

TEST_P(TlsUpgradeTest, NoSecretIsCapturedUnlessTheContextSaysSo) {
  end_ = TlsEnd(is_server(), TlsContext::Secrets::kNotCaptured);
  peer_.ShakeHands(end_);
  ExpectBothWays();
  EXPECT_FALSE(end_.can_stay());
}

TEST(TlsCaptureTest, TheNegotiatedFragmentLengthStays) {
  TlsEnd server(true);
  OpensslPeer client(false, "TLS_AES_128_GCM_SHA256");
  ::SSL_set_tlsext_max_fragment_length(client.ssl(), TLSEXT_max_fragment_length_512);
  client.ShakeHands(server);
  server.Upgrade();
  const std::string text(2000, 'x');
  client.Feed(server.Write(text));  // it refuses longer records
  server.Feed(client.Write(text));
  EXPECT_EQ(client.plain, text);
  EXPECT_EQ(server.plain, text);
  const TlsState state = server.Export();
  server = TlsEnd(state);
  server.Feed(TlsForger(Mirrored(state)).Seal(std::string(513, 'x') + "\x17"));
  EXPECT_EQ(server.end, "read error: local error: tls: record overflow");
  for (const size_t padding : {511U, 512U}) {
    server = TlsEnd(state);
    server.Feed(TlsForger(Mirrored(state)).Seal("x\x17" + std::string(padding, '\0')));
    EXPECT_EQ(server.plain + server.end,
              padding == 511 ? "x" : "read error: local error: tls: record overflow");
  }
}

TEST(TlsCaptureTest, RecordsMayComeWithTheEndOfTheHandshake) {
  TlsEnd server(true);
  OpensslPeer client(false, "TLS_AES_128_GCM_SHA256");
  client.Feed({});
  server.Feed(client.TakeOutput());
  client.Feed(server.TakeOutput());
  std::string input = client.Write("a");  // behind its Finished
  input += client.Write("b");
  server.Feed(input.substr(0, input.size() - 7));
  server.Upgrade();
  server.Feed(input.substr(input.size() - 7));
  EXPECT_EQ(server.plain + server.end, "ab");
}

TEST(TlsCaptureTest, AResumedSessionAndARetriedHelloStay) {
  SSL_SESSION* session = nullptr;
  for (const bool resumes : {false, true}) {
    TlsEnd server(true);
    OpensslPeer client(false, "TLS_AES_128_GCM_SHA256");
    SSL_set1_groups_list(client.ssl(), "ffdhe2048:X25519");  // the server refuses the first
    if (resumes) ::SSL_set_session(client.ssl(), session);
    ::SSL_SESSION_free(session);
    client.ShakeHands(server);
    EXPECT_EQ(::SSL_session_reused(client.ssl()), resumes ? 1 : 0);
    server.Upgrade();
    client.Feed(server.Write("a"));
    server.Feed(client.Write("b"));
    EXPECT_EQ(client.plain + server.plain, "ab");
    session = resumes ? nullptr : ::SSL_SESSION_dup(::SSL_get_session(client.ssl()));
  }
}

// Forged records, for OpenSSL and for the record layer
// ---------------------------------------------

struct ForgedInput {
  const char* name;
  std::vector<std::string> records;  // before encryption; an empty one stands for a change of keys
  std::string outcome;               // the data, the end, and the alert that the sender gets
  bool to_server = false;
};

std::vector<ForgedInput> ForgedInputs() {
  const std::string ticket = "\4\0\0\x0e\0\0\1\0\0\0\0\0\0\0\1t\0\0"s;
  const std::string update = "\x18\0\0\1\0"s;
  const std::string full(16384, 'x');
  const std::string unexpected = "|failed|unexpected message";
  const auto twice_before_data = [](size_t count, const std::string& record) {
    std::vector<std::string> records(2 * (count + 1), record);
    records[count] = records.back() = "a\x17";
    return records;
  };
  return {
      {"many empty records", twice_before_data(32, "\x17"), "aa||"},
      {"too many empty records", twice_before_data(33, "\x17"), unexpected},
      {"many warnings", twice_before_data(4, "\1\x5a\x15"), "aa||"},
      {"too many warnings", twice_before_data(5, "\1\x5a\x15"), unexpected},
      {"padding", {"a\x17\0\0\0"s, "\x17", "\x17\0"s, "b\0\x17"s}, "ab\0||"s},
      {"the longest content", {full + "\x17"}, full + "||"},
      {"longer content", {full + "x\x17"}, "|failed|record overflow"},
      {"a longer record", {full + "\x17" + std::string(240, '\0')}, "|failed|record overflow"},
      {"only padding", {"\0\0\0"s}, unexpected},
      {"an unknown type", {"a\x18"}, unexpected},
      {"change_cipher_spec", {"\1\x14"}, unexpected},
      {"close_notify", {"a\x17", "\1\0\x15"s, "b\x17"}, "a|closed|"},
      {"user_canceled", {"\1\x5a\x15", "a\x17"}, "a||"},
      {"an error", {"\2\x28\x15", "a\x17"}, "|handshake failure|"},
      {"an error as a warning", {"\1\x28\x15", "a\x17"}, "|handshake failure|"},
      {"an unknown alert", {"\1\xee\x15", "a\x17"}, "|unknown|"},
      {"an empty alert", {"\x15"}, unexpected},
      {"an empty handshake record", {"\x16"}, unexpected},
      {"tickets", {ticket + ticket + "\x16", "a\x17"}, "a||"},
      {"a ticket in parts",
       {ticket + ticket.substr(0, 2) + "\x16", ticket.substr(2, 7) + "\x16\0"s,
        ticket.substr(9) + "\x16", "a\x17"},
       "a||"},
      {"a ticket for a server", {ticket + "\x16"}, unexpected, true},
      {"a short ticket", {"\4\0\0\1\0\x16"s}, "|failed|decode error"},
      {"data within a ticket", {ticket.substr(0, 9) + "\x16", "a\x17"}, unexpected},
      {"data within a header", {ticket.substr(0, 2) + "\x16", "a\x17"}, unexpected},
      {"CertificateRequest", {"\x0d\0\0\3\0\0\0\x16"s}, unexpected},
      {"ClientHello", {"\1\0\0\1\0\x16"s}, unexpected, true},
      {"KeyUpdate", {update + "\x16", "", "a\x17"}, "a||", true},
      {"KeyUpdate after a ticket", {ticket + update + "\x16", "", "a\x17"}, "a||"},
      {"KeyUpdate in parts", {"\x18\0\x16"s, "\0\1\x16"s, "\1\x16", "", "a\x17"}, "a||"},
      {"KeyUpdate within a record", {update + ticket + "\x16"}, unexpected},
      {"an unknown request", {"\x18\0\0\1\2\x16"s}, "|failed|illegal parameter"},
      {"an empty KeyUpdate", {"\x18\0\0\0\x16"s}, "|failed|decode error"},
      {"the old key after KeyUpdate", {update + "\x16", "a\x17"}, "|failed|bad record MAC"},
      {"a new key without KeyUpdate", {"", "a\x17"}, "|failed|bad record MAC"},
  };
}

class TlsForgedTest : public testing::Test {
 protected:
  // Sets `receiver_` and `sender_`, and returns the records.
  std::vector<std::string> Connect(const ForgedInput& forged) {
    receiver_.emplace(forged.to_server);
    TlsEnd sender(!forged.to_server);
    for (int flight = 0; flight < 3; ++flight) {
      receiver_->Feed(sender.TakeOutput());
      sender.Feed(receiver_->TakeOutput());
    }
    sender_ = sender.Export();
    TlsForger forger(sender_);
    std::vector<std::string> records;
    for (const std::string& inner : forged.records)
      inner.empty() ? forger.UpdateKey() : records.push_back(forger.Seal(inner));
    return records;
  }
  std::string Outcome(TlsEnd& receiver) const {
    const auto alert = [](const std::string& end) {
      constexpr std::string_view kRemote = "read error: remote error: tls: ";
      if (end.starts_with(kRemote)) return end.substr(kRemote.size());
      return end.starts_with("read error") ? "failed" : end;
    };
    TlsEnd sender(sender_);
    sender.Feed(receiver.TakeOutput());
    return receiver.plain + "|" + alert(receiver.end) + "|" + alert(sender.end);
  }

  std::optional<TlsEnd> receiver_;
  TlsState sender_;
};

TEST_F(TlsForgedTest, OpensslAndTheRecordLayerAgreeWhereverTheInputIsSplit) {
  for (const ForgedInput& forged : ForgedInputs()) {
    SCOPED_TRACE(forged.name);
    std::string input;
    for (const std::string& record : Connect(forged)) input += record;
    receiver_->Feed(input);
    EXPECT_EQ(Outcome(*receiver_), forged.outcome) << "OpenSSL";
    for (size_t split = 0; split <= input.size(); split += split < 300 ? kStride : 1001) {
      TlsEnd receiver(Mirrored(sender_));
      receiver.Feed(input.substr(0, split));
      if (receiver.end.empty()) receiver.Upgrade();
      receiver.Feed(input.substr(split));
      ASSERT_EQ(Outcome(receiver), forged.outcome) << split;
    }
  }
}

TEST_F(TlsForgedTest, OpensslIsNotLeftWithinAHandshakeMessage) {
  const auto inputs = ForgedInputs();
  const auto forged = std::ranges::find(inputs, "a ticket in parts"s, &ForgedInput::name);
  std::vector<bool> can_stay;
  for (const std::string& record : Connect(*forged)) {
    receiver_->Feed(record);
    can_stay.push_back(receiver_->can_stay());
  }
  // Padding hides where the third ends.
  EXPECT_EQ(can_stay, (std::vector{false, false, false, true}));
}

TEST_F(TlsForgedTest, WhatOpensslHasRefusedCannotStay) {
  const auto records = Connect({.name = "", .records = {"a\x18"}, .outcome = {}});
  receiver_->Feed(records.front());
  EXPECT_FALSE(receiver_->can_stay());
}

}  // namespace
}  // namespace martlet::transport
