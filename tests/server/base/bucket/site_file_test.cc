// Site files, credentials and places. Nothing here opens a connection.
#include <fstream>

#include "absl/strings/str_replace.h"
#include "server/base/bucket/credentials.h"
#include "server/base/bucket/place.h"
#include "server/base/bucket/site_files.h"
#include "tests/server/base/bucket/bucket_testing.h"
#include "tests/support/certificates.h"

namespace regent::server {
namespace {

constexpr auto kInvalid = absl::StatusCode::kInvalidArgument;

SiteFile ExampleSite() {
  SiteFile site{.place = {.to = "s3://backups/Köln 🏭",
                          .endpoint = "https://store.example",
                          .region = "eu-1",
                          .access_key_id = "ID",
                          .secret_access_key = "hush/+="}};
  for (size_t i = 0; i < site.key.bytes.size(); ++i) site.key.bytes[i] = i;
  return site;
}

TEST(SiteFileText, SurvivesEditorsAndPasswordManagers) {
  const testing::Certificates certificates("site");
  certificates.MakeAuthority("ca");
  SiteFile site = ExampleSite();
  ASSERT_EQ(ReadCaCertificates(certificates.Path("ca", "crt"), site.place), absl::OkStatus());
  EXPECT_THAT(ReadCaCertificates(certificates.Path("ca", "key"), site.place),
              FailsWith(kInvalid, "ca.key: found no CA"));
  site.place.ca_certificates += site.place.ca_certificates;
  const std::string text = FormatSiteFile(site);
  for (const auto& [from, to] : {std::pair{"\n", "\n"},
                                 {"\n", "\r\n"},
                                 {"\n", "\r"},
                                 {"\n", " \n\n\t"},
                                 {"\n", " "},
                                 {"\n", ""},
                                 {" = ", ": "},
                                 {" = ", "\u00a0=\u00a0"},
                                 {"regent a", "\ufeff# shop\n\nRegent a"},
                                 {"eu-1", "“eu-1” # moved"},
                                 {"0e0f-", "0E0F "},
                                 {"access-key", "Access_Key"}}) {
    const std::string saved = absl::StrReplaceAll(text, {{from, to}});
    EXPECT_TRUE(BeginsLikeSiteFile(saved) && ParseSiteFile(saved).value() == site) << saved;
  }
  for (size_t size = 0; size + 1 < text.size(); ++size) EXPECT_FALSE(ParseSiteFile(text.substr(0, size)).ok()) << size;
}

TEST(SiteFileText, IsFoundInANote) {
  const std::string text = FormatSiteFile(ExampleSite());
  for (const std::string& note :
       {"hush\nuser: me\n\n" + text + "\nURL: https://a/?b=c\nTags", "Regent archive 1\nNotes: \"" + text + "\"\n",
        R"({"name":"shop","notes":")" + absl::StrReplaceAll(text, {{"\n", "\\n"}}) + R"(","type":2})"}) {
    EXPECT_TRUE(BeginsLikeSiteFile(note) && ParseSiteFile(note).value_or(SiteFile()) == ExampleSite()) << note;
  }
  EXPECT_THAT(ParseSiteFile(text + "prxy = a").status(), FailsWith(kInvalid, "unknown"));
  EXPECT_THAT(ParseSiteFile(text + text).status(), FailsWith(kInvalid, "same name"));
}

TEST(SiteFileText, IsReadAsUtf16) {
  const std::u16string text =
      u"\ufeffregent archive 1\r\nto = /Köln 🏭\r\nkey = "
      u"00010203-04050607-08090a0b-0c0d0e0f-10111213-14151617-18191a1b-1c1d1e1f-4ee11eb0";
  for (const int shift : {0, 8}) {
    std::string bytes;
    for (const char16_t unit : text)
      bytes += {static_cast<char>(unit >> shift), static_cast<char>(unit >> (8 - shift))};
    for (const size_t skipped : {0, 2})
      EXPECT_TRUE(ParseSiteFile(bytes.substr(skipped)).value() == (SiteFile{{.to = "/Köln 🏭"}, ExampleSite().key}));
  }
}

TEST(SiteFileText, KeepsOddSecrets) {
  SiteFile site = ExampleSite();
  for (const char* secret :
       {" a ", "a #b", "#a", "\"a\"", "'", "a\" #\"", "key = a", "a\\n", "-----BEGIN CERTIFICATE-----"}) {
    site.place.secret_access_key = secret;
    EXPECT_EQ(ParseSiteFile(FormatSiteFile(site)).value().place.secret_access_key, secret);
  }
}

TEST(SiteFileText, KeepsAPlaceThatEndsLikeTheHeader) {
  SiteFile site = ExampleSite();
  site.place.to = "s3://regent-archive-1";
  for (const char* line_end : {"\n", " ", "\\n"}) {
    const std::string saved = absl::StrReplaceAll(FormatSiteFile(site), {{"\n", line_end}});
    EXPECT_TRUE(ParseSiteFile(saved).value_or(SiteFile()) == site) << ParseSiteFile(saved).status();
  }
}

TEST(SiteFileText, KeepsValuesWithTheWordsOfTheFormat) {
  const auto words = {"",   "regent archive 1",           "key = ", "to = ", "\\n", " # Keep", "\",",
                      ": ", "-----BEGIN CERTIFICATE-----"};
  for (const auto field :
       {&BucketPlace::to, &BucketPlace::access_key_id, &BucketPlace::secret_access_key, &BucketPlace::session_token}) {
    for (const char* first : words) {
      for (const char* second : words) {
        for (const char* third : words) {
          SiteFile site = ExampleSite();
          (site.place.*field).append(first).append(second).append(third);
          ASSERT_TRUE(ParseSiteFile(FormatSiteFile(site)).value_or(SiteFile()) == site) << site.place.*field;
        }
      }
    }
  }
}

TEST(SiteFileText, ErrorsNameTheCauseButNoSecret) {
  for (const auto& [from, to, cause] : {std::tuple{"0a0b", "0b0a", "line 9: the key is mistyped"},
                                        {"0a0b", "Oa0b", "9 groups"},
                                        {"archive 1", "archive 2", "later version"},
                                        {"regent archive 1", "hush", "first line"},
                                        {"hush", "\nhush", "line 9: the name is unknown"},
                                        {"region", "to", "same name"},
                                        {"hush", "hush\x1b", "control character"},
                                        {"https://", "https://a:hush@", "endpoint"}}) {
    const absl::Status status =
        ParseSiteFile(absl::StrReplaceAll(FormatSiteFile(ExampleSite()), {{from, to}})).status();
    EXPECT_THAT(status, FailsWith(kInvalid, cause));
    EXPECT_EQ(status.ToString().find("hush"), std::string::npos);
  }
}

TEST(SiteFiles, ArePrivateAndNeverReplaceAnotherKey) {
  const ScratchDirectory scratch;
  const std::string path = scratch.path + "/site.archive";
  SiteFile site = ExampleSite();
  EXPECT_THAT(ReadSiteFile(path).status(), FailsWith(absl::StatusCode::kNotFound, path));
  ASSERT_EQ(WriteSiteFile(path, site), absl::OkStatus());
  site.place.secret_access_key = "new";
  ASSERT_EQ(WriteSiteFile(path, site), absl::OkStatus());
  EXPECT_THAT(WriteSiteFile(path, {site.place, {}}), FailsWith(absl::StatusCode::kAlreadyExists, path));
  EXPECT_TRUE(IsSiteFile(path) && ReadSiteFile(path).value() == site);
  EXPECT_EQ(static_cast<int>(std::filesystem::status(path).permissions()), 0600);
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(scratch.path), {}), 1);

  std::ofstream(path) << "regent-archive-1.db";  // as a tar file begins
  std::filesystem::resize_file(path, 1 << 30);
  EXPECT_FALSE(IsSiteFile(path) || IsSiteFile(scratch.path));
  EXPECT_THAT(ReadSiteFile(path).status(), FailsWith(kInvalid, "512 KiB"));
}

TEST(BucketCredentials, AreReadAsToolsWriteThem) {
  for (const char* text :
       {"[b]\naccess_key=X\nsecret_key=Y\n[default]\naws_access_key_id = 007\naws_secret_access_key = a/b=",
        "[remote]\ntype = s3\naccess_key_id = 007\n; secret_key = old\nsecret_access_key = a/b=\n",
        "export AWS_ACCESS_KEY_ID=\"007\" # new\nexport AWS_SECRET_ACCESS_KEY='a/b='\n",
        "$Env:AWS_ACCESS_KEY_ID=\"007\"\r\nSET AWS_SECRET_ACCESS_KEY=a/b=",
        "// saved\n{\"accessKey\": \" 007 \", \"secretKey\": \"a/b=\"}", "Access Key: 007\nSecret Key: a/b=\n",
        "\ufeffAccess key ID,Secret access key\r\n007,a/b=\r\n",
        "sep=;\nUser name;Password;Access key ID;Secret access key\nme;\"x;\"\"\";007;\"a/b=\"\n;;;\n",
        "export AWS_ACCESS_KEY_ID=007;\nAWS_SECRET_ACCESS_KEY='a/b=' # it's mine",
        "set \"AWS_ACCESS_KEY_ID=007\"\n$Env:AWS_SECRET_ACCESS_KEY = \"a/b=\";",
        "[default]\nregion=\n[only]\naccess_key=007\nsecret_key=a/b=",
        R"({"accessKey":"007","secretKey":"a\/b=","api":"s3v4"})",
        R"({"AccessKey": {"AccessKeyId": "007", "SecretAccessKey": "a/b=", "SessionToken": null}})"}) {
    BucketPlace place{.session_token = "former"};
    EXPECT_EQ(ParseCredentials(text, place), absl::OkStatus()) << text;
    EXPECT_TRUE(place == (BucketPlace{.access_key_id = "007", .secret_access_key = "a/b="})) << text;
  }
}

TEST(BucketCredentials, FillOnlyWhatTheFlagsLeaveOpen) {
  BucketPlace place{.region = "flag"};
  ASSERT_EQ(ParseCredentials("access_key=a\nsecret_key=b\nAWS_SESSION_TOKEN=c\nAWS_REGION=d\nAWS_ENDPOINT_URL=http://e",
                             place),
            absl::OkStatus());
  EXPECT_TRUE(place == (BucketPlace{"", "http://e", "flag", "a", "b", "c"}));
}

TEST(BucketCredentials, TheUrlOfMinioIsTheEndpointUnlessItIsTheConsole) {
  const std::string text = R"({"url": "http://store:9000PATH", "accessKey": "a", "secretKey": "b"})";
  const std::string console = absl::StrReplaceAll(text, {{"PATH", "/api/v1/service-account-credentials"}});
  BucketPlace place;
  EXPECT_THAT(ParseCredentials(console, place), FailsWith(kInvalid, "--endpoint"));
  EXPECT_EQ(ParseCredentials(absl::StrReplaceAll(text, {{"PATH", ""}}), place), absl::OkStatus());
  EXPECT_EQ(ParseCredentials(console, place), absl::OkStatus());
  EXPECT_EQ(place.endpoint, "http://store:9000");
}

TEST(BucketCredentials, AreNotGuessed) {
  for (const auto& [text, cause] :
       {std::pair{"", "no access key ID"},
        {"access_key=a", "without its secret"},
        {"[a]\naccess_key=a\n[b]\naccess_key=b", "several"},
        {"Access key ID,Secret access key\na,b\nc,d", "several"},
        {"access_key=a\naccess_key=b", "line 2"},
        {"{\"accessKey\":", "JSON"},
        {"[default]\nsso_session=a\n[b]\naccess_key=b\nsecret_key=c", "SSO"},
        {"[default]\nrole_arn=a\nsource_profile=b\n[b]\naccess_key=b\nsecret_key=c", "a role"},
        {"access_key=a\nsecret_key=${SECRET}", "line 2: the value refers"},
        {"access_key=\"$KEY\"\nsecret_key=b", "line 1: the value refers"},
        {"ACCESS_KEY=a\nSECRET_KEY=\"b$c\"", "line 2: the value refers"},
        {"ACCESS_KEY=$key\nSECRET_KEY=b", "line 1: the value refers"},
        {"ACCESS_KEY=a; # note\nSECRET_KEY=b", "end the value earlier"},
        {"export ACCESS_KEY=a \\\nSECRET_KEY=b", "end the value earlier"},
        {"ACCESS_KEY=a\nSECRET_KEY=b && echo done", "end the value earlier"},
        {"access_key=a; secret_key=b", "several assignments"},
        {"access_key='a' secret_key='b'", "further quotes"},
        {"kind: Secret", "decoded"}}) {
    BucketPlace place;
    EXPECT_THAT(ParseCredentials(text, place), FailsWith(kInvalid, cause));
  }
}

TEST(BucketPlaces, GetTheirDefaultsAndAddresses) {
  for (const auto& [to, endpoint, region, expected] :
       {std::tuple{"s3://b", "", "", "us-east-1 b.s3.us-east-1.amazonaws.com/"},
        {"S3://b.c//p/", "", "eu-west-1", "eu-west-1 s3.eu-west-1.amazonaws.com/b.c/p/"},
        {"s3://b/p", "s3.us-west-004.store.example:443/", "", "us-west-004 s3.us-west-004.store.example/b/p/"},
        {"s3://b/p", "https://{bucket}.store.example", "auto", "auto b.store.example/p/"},
        {"s3://b/p/q", "http://[::1]:9000", "", "us-east-1 [::1]:9000/b/p/q/"}}) {
    const BucketPlace place = CompletePlace({to, endpoint, region, "id", "secret"}).value();
    const S3Address address = AddressOf(place);
    EXPECT_EQ(place.region + " " + address.origin.HostHeader() + address.bucket_path + "/" + address.prefix, expected);
  }
}

TEST(BucketPlaces, MistakesAreExplained) {
  for (const auto& [place, cause] : std::vector<std::pair<BucketPlace, std::string>>{
           {{"backups"}, "absolute"},
           {{"/var/tmp/"}, "is temporary"},
           {{"/mnt", "host"}, "needs no endpoint"},
           {{"s3://"}, "name of a bucket"},
           {{"s3:///p"}, "name of a bucket"},
           {{"s3://host:9000/b"}, "--endpoint"},
           {{"s3://b/../c"}, "segment"},
           {{"s3://b", "https://host/b"}, "without a bucket"},
           {{"s3://b", "host:65536"}, "endpoint"},
           {{"s3://b", "", "EU (Paris)"}, "region"},
           {{"s3://b"}, "--credentials"},
           {{"s3://b", "", "", "id\r\nx: y"}, "control"},
           {{"s3://b", "", "", "a", "b", "", "", "socks5://p:1"}, "proxy"}}) {
    EXPECT_THAT(CompletePlace(place).status(), FailsWith(kInvalid, cause));
  }
}

}  // namespace

}  // namespace regent::server
