#include "server/base/net/certificate_dates.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <ctime>
#include <filesystem>
#include <system_error>

#include "server/base/net/openssl_handles.h"

namespace regent::server {
namespace {

std::vector<int64_t> ReadExpiryDates(const BioHandle& input) {
  std::vector<int64_t> dates;
  const auto no_password = [](char*, int, int, void*) { return 0; };
  while (input != nullptr) {
    const CertificateHandle certificate(PEM_read_bio_X509(input.get(), nullptr, no_password, nullptr));
    std::tm date{};
    if (certificate == nullptr || ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &date) != 1) break;
    dates.push_back(timegm(&date));
  }
  ERR_clear_error();
  return dates;
}

}  // namespace

std::vector<int64_t> ExpiryDates(const std::string& path) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return {};
  return ReadExpiryDates(BioHandle(BIO_new_file(path.c_str(), "re")));
}

std::vector<int64_t> ExpiryDatesInText(std::string_view pem) {
  return ReadExpiryDates(BioHandle(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()))));
}

}  // namespace regent::server
