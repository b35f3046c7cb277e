#include "http/fetched.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::http {
namespace {

TEST(Fetched, IsCompleteOnlyWithItsLastByte) {
  for (const std::string text :
       {"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nabc",
        "HTTP/1.1 200 OK\r\ntransfer-encoding: Chunked\r\n\r\n2;x\r\nab\r\n1\r\nc\r\n0\r\n"}) {
    for (size_t size = 0; size < text.size(); ++size) {
      EXPECT_EQ(ReadFetched(text.substr(0, size), false).state, Fetched::State::kIncomplete);
      EXPECT_EQ(ReadFetched(text.substr(0, size), true).state, Fetched::State::kMalformed);
    }
    EXPECT_EQ(ReadFetched(text, false).state, Fetched::State::kComplete);
    EXPECT_EQ(ReadFetched(text, false).body, "abc");
  }
}

TEST(Fetched, InterimResponsesAreSkippedWithTheirHeaders) {
  const std::string_view text =
      "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nTransfer-Encoding: chunked\r\n\r\n"
      "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nabc";
  for (size_t size = 0; size < text.size(); ++size)
    EXPECT_EQ(ReadFetched(text.substr(0, size), false).state, Fetched::State::kIncomplete);
  EXPECT_EQ(ReadFetched(text, false).body, "abc");
  EXPECT_EQ(ReadFetched("HTTP/1.1 100\r\n\r\nHTTP/1.1 404 No\r\n", false).status, "404 No");
  EXPECT_EQ(ReadFetched("HTTP/1.1 101 Other\r\n\r\n", false).status, "101 Other");
}

TEST(Fetched, WithoutALengthEndsWithTheConnection) {
  EXPECT_EQ(ReadFetched("HTTP/1.0 200 OK\r\n\r\nab", false).state, Fetched::State::kIncomplete);
  EXPECT_EQ(ReadFetched("HTTP/1.0 200 OK\r\n\r\nab", true).body, "ab");
}

TEST(Fetched, ARedirectEndsWithItsHead) {
  const std::string head = "HTTP/1.1 308 X\r\nContent-Length: 9\r\nA: b\r\n c\r\nlocation: /x\r\n";
  EXPECT_EQ(ReadFetched(head, false).state, Fetched::State::kIncomplete);
  EXPECT_EQ(ReadFetched(head + "\r\n", false).state, Fetched::State::kComplete);
  EXPECT_EQ(ReadFetched(head + "\r\n", false).location, "/x");
}

TEST(Fetched, AFailureHasAPrintableStatus) {
  const Fetched fetched = ReadFetched("HTTP/1.1 404 Not\x1b Found\r\n", false);
  EXPECT_FALSE(fetched.is_ok());
  EXPECT_EQ(fetched.status, "404 Not? Found");
}

}  // namespace
}  // namespace martlet::http
