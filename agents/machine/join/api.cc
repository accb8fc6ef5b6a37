#include "agents/machine/join/api.h"

#include <arpa/inet.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <boost/json.hpp>
#include <charconv>
#include <memory>

#include "agents/machine/join/https.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;
using boost::system::error_code;

constexpr uint16_t kApiPort = 6443;

std::string hash_of(X509* certificate) {
  unsigned char* der = nullptr;
  int size = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &der);
  if (size <= 0) return "";
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned length = 0;
  EVP_Digest(der, static_cast<size_t>(size), digest, &length, EVP_sha256(), nullptr);
  OPENSSL_free(der);
  return "sha256:" + to_hex({digest, length});
}

}  // namespace

Result<ClusterAddress> parse_cluster_address(const std::string& text) {
  ClusterAddress out{text.substr(0, text.find(':')), kApiPort};
  in_addr address{};
  bool good = ::inet_pton(AF_INET, out.host.c_str(), &address) == 1;
  if (size_t colon = text.find(':'); colon != text.npos) {
    const char* end = text.data() + text.size();
    auto [rest, error] = std::from_chars(text.data() + colon + 1, end, out.port);
    good = good && error == std::errc() && rest == end && out.port != 0;
  }
  if (good) return out;
  return Error(Code::kBadRequest, "\"" + text + "\" isn't an address such as 10.0.0.1:6443");
}

std::string ca_hash(const std::string& certificate_pem) {
  std::unique_ptr<BIO, decltype(&BIO_free_all)> bio(
      BIO_new_mem_buf(certificate_pem.data(), static_cast<int>(certificate_pem.size())),
      BIO_free_all);
  std::unique_ptr<X509, decltype(&X509_free)> certificate(
      PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr), X509_free);
  return certificate ? hash_of(certificate.get()) : "";
}

Result<FirstAnswer> request_first(const ClusterAddress& server, const std::string& hash,
                                  const std::string& token, const std::string& path,
                                  const json::object& body) {
  constexpr int kFirstFailure = 400;
  std::string ca;
  auto trusts = [&](const std::string& sent) {
    ca = sent;
    return ca_hash(ca) == hash;
  };
  auto answer =
      request_https({.trusts = trusts}, server.str(), path,
                    {{"Content-Type", "application/json"}, {"Authorization", "Bearer " + token}},
                    body.empty() ? "" : json::serialize(body));
  if (!ca.empty() && ca_hash(ca) != hash) {
    return Error(Code::kUnauthorized, "the server at " + server.str() +
                                          " has another certificate authority, " + ca_hash(ca) +
                                          "; check the address and --ca-hash");
  }
  if (!answer) {
    return Error(Code::kUnavailable,
                 "cannot reach the cluster at " + server.str() + ": " + answer.error().message);
  }
  error_code code;
  json::value value = json::parse(answer->body, code);
  if (answer->status >= kFirstFailure) {
    std::string why = code ? "" : string_in(value, "message");
    Code reason = code_of_reason(code ? "" : string_in(value, "reason"));
    return Error(reason, why.empty()
                             ? "the API answered with status " + std::to_string(answer->status)
                             : why);
  }
  if (code || !value.is_object())
    return Error(Code::kInternal, "the answer of " + server.str() + " isn't a JSON object");
  return FirstAnswer{std::move(value.get_object()), ca};
}

}  // namespace kubus::machine
