// The texts that come from configurations, credentials files and S3.
#include <cstddef>
#include <string>
#include <vector>

#include <absl/status/status.h>
#include <gtest/gtest.h>

#include "bucket/credentials.h"
#include "bucket/location.h"
#include "bucket/s3_responses.h"

namespace martlet::bucket {
namespace {

TEST(Location, HasABucketAndAPrefixOrADirectory) {
  EXPECT_EQ(ParseLocation({.url = "s3://b/x/y"})->path, "x/y/");
  EXPECT_EQ(ParseLocation({.url = "s3://b/"})->path, "");
  EXPECT_EQ(ParseLocation({.url = "s3://b"})->bucket, "b");
  EXPECT_EQ(ParseLocation({.url = "file:///mnt/my disk"})->path, "/mnt/my disk/");
  EXPECT_EQ(BucketUrl("", "eu-west-1", "b"), "https://b.s3.eu-west-1.amazonaws.com");
  EXPECT_EQ(BucketUrl("", "eu-west-1", "a.b"), "https://s3.eu-west-1.amazonaws.com/a.b");
  EXPECT_EQ(BucketUrl("http://[::1]:9000/", "r", "b"), "http://[::1]:9000/b");
}

TEST(Location, RefusesWhatWouldNotTakeEffectWithoutRepeatingIt) {
  for (const OffloadOptions& options :
       std::vector<OffloadOptions>{{.url = "s3://"},
                                   {.url = "s3://key:hush@b"},
                                   {.url = "s3://b/../c"},
                                   {.url = "file://relative"},
                                   {.url = "file:///a", .region = "r"},
                                   {.url = "s3://b", .endpoint = "https://key:hush@host"},
                                   {.url = "s3://b", .endpoint = "host"},
                                   {.url = "s3://b", .endpoint = "http://host", .ca_file = "f"},
                                   {.url = "s3://b", .cache_bytes = 0}}) {
    const absl::Status status = ParseLocation(options).status();
    EXPECT_FALSE(status.ok()) << options.url << options.endpoint;
    EXPECT_EQ(status.message().find("hush"), std::string::npos);
  }
}

TEST(Credentials, AreReadAsEditorsSaveThem) {
  const std::string file =
      "\xEF\xBB\xBF[default] # mine\r\nAWS_ACCESS_KEY_ID = a \r\n#aws_access_key_id=old\r\n"
      "aws_secret_access_key=\"s/+\"\r\n\taws_session_token=t==\r\n[ other ]\naws_access_key_id=b";
  const Credentials read = ParseCredentials(file, "default");
  EXPECT_EQ(read.id + " " + read.secret + " " + read.session_token, "a s/+ t==");
  EXPECT_EQ(ParseCredentials(file, "other").id, "b");
  EXPECT_FALSE(ParseCredentials(file, "other").is_usable());
  EXPECT_FALSE((Credentials{"a", "s", "t\r\nHost: x"}.is_usable()));
}

TEST(ListPage, IsNeverTakenFromAPartOfAResponse) {
  const std::string xml =
      "<ListBucketResult><KeyCount>1</KeyCount><IsTruncated>true</"
      "IsTruncated><Contents><Key>a&amp;b</Key></Contents>"
      "<NextContinuationToken>t=</NextContinuationToken></ListBucketResult>";
  const ListPage page = ParseListPage(xml).value_or(ListPage());
  EXPECT_EQ(page.keys, std::vector<std::string>{"a&b"});
  EXPECT_EQ(page.next_token, "t=");
  for (size_t bytes = 0; bytes < xml.size(); ++bytes)
    EXPECT_FALSE(ParseListPage(xml.substr(0, bytes)));
  EXPECT_FALSE(
      ParseListPage("<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"));
}

TEST(StatusOfResponse, TellsAMissingObjectFromAMissingBucket) {
  EXPECT_TRUE(absl::IsNotFound(StatusOfResponse(404, "<Code>NoSuchKey</Code>")));
  EXPECT_TRUE(absl::IsFailedPrecondition(StatusOfResponse(404, "<Code>NoSuchBucket</Code>")));
  EXPECT_TRUE(absl::IsUnavailable(StatusOfResponse(400, "<Code>RequestTimeout</Code>")));
  EXPECT_EQ(StatusOfResponse(400, "<Code>Bad\nToken</Code><Token-0>hush</Token-0>").message(),
            "HTTP 400 BadToken");
}

}  // namespace

}  // namespace martlet::bucket
