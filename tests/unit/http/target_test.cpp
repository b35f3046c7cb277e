#include "http/target.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::http {
namespace {

std::string AfterRedirect(std::string_view location) {
  const auto next = Target::Parse("http://u:secret@a/b/c%2F?q")->Follow(location);
  return next ? next->url.password + "@" + next->HostAndPort() + next->resource : "refused";
}

TEST(Target, ResolvesRelativeLocations) {
  EXPECT_EQ(AfterRedirect("/x%2By z#f"), "secret@a:80/x%2By%20z");
  EXPECT_EQ(AfterRedirect("x"), "secret@a:80/b/x");
  EXPECT_EQ(AfterRedirect("./../../x"), "secret@a:80/x");
  EXPECT_EQ(AfterRedirect("?r"), "secret@a:80/b/c%2F?r");
}

TEST(Target, APasswordStaysWithItsOrigin) {
  EXPECT_EQ(AfterRedirect("HTTP://a:80"), "secret@a:80/");
  EXPECT_EQ(AfterRedirect("//other/x"), "@other:80/x");
  EXPECT_EQ(AfterRedirect("http://a:81?x"), "@a:81/?x");
  EXPECT_EQ(AfterRedirect("https://[::1]"), "@[::1]:443/");
}

TEST(Target, RefusesWhatIsNotHttp) {
  for (const char* location : {"", "ftp://a/", "http:x", "http:///x", "/x\rHost: b", "//a b/"})
    EXPECT_EQ(AfterRedirect(location), "refused") << location;
}

TEST(Target, AProxyGetsTheWholeUrlAndItsOwnPassword) {
  const auto proxy = Target::Parse("http://p:q@proxy");
  EXPECT_EQ(RequestText(*Target::Parse("http://u:v@a:81/x"), &*proxy, "t", "body"),
            "POST http://a:81/x HTTP/1.1\r\nHost: a:81\r\nUser-Agent: martlet-server\r\n"
            "Connection: close\r\nAuthorization: Basic dTp2\r\nProxy-Authorization: Basic cDpx\r\n"
            "Content-Type: t\r\nContent-Length: 4\r\n\r\nbody");
}

}  // namespace
}  // namespace martlet::http
