// Runs the fuzz target on mutations of valid inputs, with a fixed seed.
#include <gtest/gtest.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/fuzz/mutate_text.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::testing {
namespace {

constexpr std::string_view kSite =
    "regent archive 1\nto = s3://b/p\nendpoint = h:1\naccess-key-id = a\nsecret-access-key = 'b'\nkey = "
    "00010203-04050607-08090a0b-0c0d0e0f-10111213-14151617-18191a1b-1c1d1e1f-4ee11eb0\n";
constexpr std::string_view kList =
    "<ListBucketResult><IsTruncated>true</IsTruncated><EncodingType>url</EncodingType><Contents><Key>a%2F+</"
    "Key><Size>1</Size></Contents></ListBucketResult>";
constexpr auto kSeeds = std::to_array<std::string_view>(
    {kSite, kList, "[default]\naccess_key = a\nexport AWS_SECRET_ACCESS_KEY=\"b\"\n",
     "Access key ID,Secret access key\r\na,\"b\"\r\n", R"({"a":{"accessKey":"a","secretKey":"b"}})", "s3://b/p",
     "http://u:p%40@[::1]:9000/", "https://{bucket}.s3.eu-1.a.example", "[127.0.0.1]:443",
     "HTTP/1.1 100 X\r\n\r\nHTTP/1.1 200 OK\r\nDate: Fri, 24 May 2013 00:00:00 GMT\r\nContent-Length: 3\r\n\r\nabc",
     "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n2;x=y\r\nbc\r\n0\r\nA: b\r\n\r\n",
     "HTTP/1.0 400 X\r\n\r\n<Error><Code>A</Code><Message>hush</Message><Region>r</Region></Error>"});
constexpr auto kTokens = std::to_array<std::string_view>({"\r\n",
                                                          "\n",
                                                          " ",
                                                          " #",
                                                          "\"",
                                                          "'",
                                                          "“",
                                                          "”",
                                                          "=",
                                                          ":",
                                                          "/",
                                                          "%",
                                                          "<a>",
                                                          "<a/>",
                                                          "&#10;",
                                                          "\xff\xfe",
                                                          "\u00a0",
                                                          "ffffffffffffffff",
                                                          "-----BEGIN CERTIFICATE-----",
                                                          "-----END CERTIFICATE-----"});

TEST(FuzzBucket, MutantsOfFilesAndResponsesAreTakenOrRefused) {
  std::mt19937_64 random(3);
  for (size_t i = 0; i < 30'000; ++i) {
    const std::string input =
        Mutate(std::string(kSeeds[i % kSeeds.size()]), {.seeds = kSeeds, .tokens = kTokens}, random);
    ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
  }
}

}  // namespace
}  // namespace regent::testing
