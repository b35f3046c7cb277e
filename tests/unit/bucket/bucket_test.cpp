// The texts that come from configurations, credentials files and S3.
#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <absl/status/status.h>
#include <gtest/gtest.h>

#include "bucket/credentials.h"
#include "bucket/location.h"
#include "bucket/role_protocol.h"
#include "bucket/s3_responses.h"
#include "bucket/signature.h"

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
  EXPECT_EQ(BucketUrl("https://s3.example.com:9", "r", "b", true), "https://b.s3.example.com:9");
  EXPECT_EQ(BucketUrl("", "cn-north-1", "b"), "https://b.s3.cn-north-1.amazonaws.com.cn");
}

TEST(Location, RefusesWhatWouldNotTakeEffectWithoutRepeatingIt) {
  for (const OffloadOptions& options : std::vector<OffloadOptions>{
           {.url = "s3://"},
           {.url = "s3://key:hush@b"},
           {.url = "s3://b/../c"},
           {.url = "file://relative"},
           {.url = "file:///a", .region = "r"},
           {.url = "s3://b", .endpoint = "https://key:hush@host"},
           {.url = "s3://b", .endpoint = "host"},
           {.url = "s3://b", .endpoint = "http://host", .ca_file = "f"},
           {.url = "file:///a", .instance_role = true},
           {.url = "s3://b", .credentials_file = "f", .instance_role = true},
           {.url = "s3://b", .endpoint = "http://127.0.0.1:9", .virtual_hosted = true},
           {.url = "s3://b", .server_side_encryption = "kms"},
           {.url = "s3://b", .server_side_encryption = "AES256", .kms_key_id = "k"},
           {.url = "s3://b", .server_side_encryption = "aws:kms", .kms_key_id = "k\r\nhush: 1"},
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

TEST(StatusOfResponse, HasTheMessageOfTheServiceWithoutTheToken) {
  EXPECT_EQ(StatusOfResponse(400,
                             "<Code>A</Code><Message>No &lt;hush&gt;\nhere</Message>"
                             "<RequestId>7</RequestId>",
                             "hush")
                .message(),
            "HTTP 400 A: No <[REDACTED]> here (request 7)");
}

TEST(StatusOfResponse, HasTheMessageOfAServiceForCredentials) {
  EXPECT_EQ(StatusOfResponse(400, R"({"code":"A","message":"No role"})").message(),
            "HTTP 400: No role");
}

// The example of a GET in the documentation of Amazon S3 for Signature Version 4.
TEST(Signer, SignsAsAwsDocuments) {
  const Credentials keys = {"id", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", ""};
  const Signer signer = {keys, "us-east-1", 1369353600};
  EXPECT_EQ(signer
                .Sign("GET", "https://examplebucket.s3.amazonaws.com:443/test.txt",
                      {"range: bytes=0-9"}, Sha256Of({}))
                .back(),
            "authorization: AWS4-HMAC-SHA256 Credential=id/20130524/us-east-1/s3/aws4_request, "
            "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, "
            "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
}

absl::StatusOr<RoleSource> SourceWith(std::map<std::string, std::string> variables,
                                      bool instance_role = false, const char* endpoint = "") {
  return FindRoleSource(instance_role, endpoint, "eu-west-1",
                        [&](const char* name) { return variables[name]; });
}

TEST(RoleSource, IsTheOneThatAwsDocuments) {
  EXPECT_EQ(SourceWith({})->kind, RoleSource::Kind::kNone);
  EXPECT_EQ(SourceWith({}, true)->url, "http://169.254.169.254");
  EXPECT_EQ(SourceWith({{"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/v2/a"},
                        {"AWS_CONTAINER_CREDENTIALS_FULL_URI", "https://other"}})
                ->url,
            "http://169.254.170.2/v2/a");
  EXPECT_EQ(SourceWith({{"AWS_WEB_IDENTITY_TOKEN_FILE", "f"}, {"AWS_ROLE_ARN", "r"}})->url,
            "https://sts.eu-west-1.amazonaws.com");
  EXPECT_FALSE(SourceWith({{"AWS_WEB_IDENTITY_TOKEN_FILE", "f"}}).ok());
}

TEST(RoleSource, OfAWebIdentityIsAwsOnlyForABucketThere) {
  std::map<std::string, std::string> variables = {{"AWS_WEB_IDENTITY_TOKEN_FILE", "f"},
                                                  {"AWS_ROLE_ARN", "r"}};
  for (const char* const endpoint : {"https://s3-fips.eu-west-1.amazonaws.com/",
                                     "https://bucket.vpce-1.s3.eu-west-1.vpce.amazonaws.com:443"})
    EXPECT_EQ(SourceWith(variables, false, endpoint)->url, "https://sts.eu-west-1.amazonaws.com");
  for (const char* const endpoint :
       {"https://minio.example.com:9000", "http://10.0.0.1", "https://s3.amazonaws.com.example.com",
        "https://ec2-1-2-3-4.compute.amazonaws.com", "https://s3-1.eu-west-1.elb.amazonaws.com"})
    EXPECT_TRUE(absl::IsPermissionDenied(SourceWith(variables, false, endpoint).status()))
        << endpoint;
  variables["AWS_ENDPOINT_URL_STS"] = "https://sts.example.com";
  EXPECT_EQ(SourceWith(variables, false, "https://minio.example.com")->url,
            "https://sts.example.com");
}

TEST(RoleSource, OfAContainerNeedsTlsUnlessItIsLocal) {
  const auto accepts = [](const char* url) {
    return SourceWith({{"AWS_CONTAINER_CREDENTIALS_FULL_URI", url}}).ok();
  };
  for (const char* const url :
       {"https://example.com/a", "http://169.254.170.23/v1/credentials", "http://[fd00:ec2::23]/v1",
        "http://[::1]:80", "http://127.0.0.2:9/"})
    EXPECT_TRUE(accepts(url)) << url;
  for (const char* const url : {"http://example.com", "http://127.0.0.1.example.com/", "file:///a",
                                "http://localhost:1@example.com/", "http://169.254.169.254/"})
    EXPECT_FALSE(accepts(url)) << url;
  EXPECT_FALSE(SourceWith({{"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "@example.com/"}}).ok());
}

TEST(RoleKeys, AreNeverTakenFromAPartOfAResponse) {
  const std::string json = R"({"Code": "Success", "AccessKeyId": "a", "SecretAccessKey": "s\/",
                               "Expiration": "1970-01-02T00:00:00Z", "Token": "t"})";
  const std::string xml =
      "<SessionToken>\n t\n</SessionToken><Expiration>1970-01-02T00:00:00.5Z</Expiration>"
      "<SecretAccessKey>s/</SecretAccessKey><AccessKeyId>a</AccessKeyId>";
  for (const auto& [text, parse] :
       {std::pair(json, &ParseRoleJson), std::pair(xml, &ParseRoleXml)}) {
    const RoleKeys keys = parse(text).value_or(RoleKeys());
    EXPECT_EQ(keys.credentials.id + keys.credentials.secret + keys.credentials.session_token,
              "as/t");
    EXPECT_EQ(keys.expires_at, 86400);
    for (size_t bytes = 0; bytes < text.size(); ++bytes) EXPECT_FALSE(parse(text.substr(0, bytes)));
  }
}

TEST(RoleKeys, AreRenewedEarlyButNotForEachRequest) {
  EXPECT_EQ(RenewalTime(1000, 4600), 4300);
  EXPECT_EQ(RenewalTime(1000, 1100), 1050);
  EXPECT_EQ(RenewalTime(1000, 0), 1001);
}

}  // namespace

}  // namespace martlet::bucket
