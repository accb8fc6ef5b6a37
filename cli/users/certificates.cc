#include "cli/users/certificates.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/codec/yaml.h"
#include "schemas/lib/token/person.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/identify.h"
#include "services/common/host/pki/pki.h"
#include "services/common/kinds/credentials/revocations.h"

namespace kubus::cli {
namespace {

constexpr std::string_view kPemCertificate = "-----BEGIN CERTIFICATE-----";

Result<std::string> read_small_file(const std::string& file) {
  constexpr uintmax_t kMaxBytes = 8 << 20;
  std::error_code unknown;  // as of a pipe
  if (uintmax_t size = std::filesystem::file_size(file, unknown); !unknown && size > kMaxBytes)
    return Error(Code::kBadRequest, file + " is too large for a certificate or a kubeconfig");
  return read_file(file, Code::kBadRequest);
}

// Returns each certificate with the text up to the next.
std::vector<std::string> pem_parts(const std::string& text) {
  std::vector<std::string> out;
  for (size_t at = text.find(kPemCertificate); at != text.npos;) {
    size_t next = text.find(kPemCertificate, at + 1);
    out.push_back(text.substr(at, next - at));
    at = next;
  }
  return out;
}

// The parser's errors are left out, because they can quote a key.
Result<std::vector<std::string>> pems_in(const std::string& file, const std::string& text) {
  if (pki::identify(text)) return pem_parts(text);
  auto documents = codec::parse_yaml(text);
  if (!documents || documents->empty() || array_in(documents->front().value, "users").empty())
    return Error(Code::kBadRequest, file + " is no certificate in PEM format and no kubeconfig");
  std::vector<std::string> out, people;
  for (const boost::json::value& entry : array_in(documents->front().value, "users")) {
    const boost::json::object& user = object_in(entry, "user");
    if (auto name = token::person_of(text_in(user, "token")); !name.empty())
      people.push_back(printable(name));
    if (auto data = codec::from_base64(text_in(user, "client-certificate-data"));
        data && !data->empty()) {
      out.emplace_back(as_text(*data));
    } else if (std::string path = string_in(user, "client-certificate"); !path.empty()) {
      auto pem = read_small_file(std::filesystem::path(file).parent_path() / path);
      if (!pem) return pem.error();
      out.push_back(*std::move(pem));
    }
  }
  std::string hint =
      fmt::format("a token, which `kubus user delete {}` ends", fmt::join(people, " "));
  if (out.empty()) {
    return Error(Code::kBadRequest,
                 file + " has no client certificate" + (people.empty() ? "" : ", but " + hint));
  }
  if (!people.empty()) fmt::print(stderr, "Warning: {} also has {}\n", file, hint);
  return out;
}

}  // namespace

Result<std::vector<token::Certificate>> certificates_in_file(const std::string& file,
                                                             const std::string& authorities_pem) {
  auto text = read_small_file(file);
  if (!text) return text.error();
  auto pems = pems_in(file, *text);
  if (!pems) return pems.error();
  const std::vector<std::string> authorities = pem_parts(authorities_pem);
  std::vector<token::Certificate> out;
  bool has_authority = false;
  for (const std::string& pem : *pems) {
    auto one = pki::identify(pem);
    if (!one) return Error(Code::kBadRequest, file + " has a malformed certificate");
    auto has_signed = [&](const std::string& ca) { return pki::is_signed_by(pem, ca); };
    // During a rotation, a chain has the new CA's key with the old one's signature.
    auto has_same_key = [&](const std::string& ca) {
      auto authority = pki::identify(ca);
      return authority && authority->key_digest == one->key_digest;
    };
    if (std::ranges::any_of(authorities, has_same_key)) {
      has_authority = true;
    } else if (std::ranges::any_of(authorities, has_signed) &&
               std::ranges::count(out, one->key_digest, &token::Certificate::key_digest) == 0) {
      out.push_back(*std::move(one));
    }
  }
  if (!out.empty()) return out;
  if (has_authority) {
    return Error(Code::kBadRequest,
                 file + " has the certificate of the CA, which can be replaced but not revoked");
  }
  return Error(Code::kBadRequest, "this cluster's CA has signed no client certificate in " + file +
                                      "; to revoke one anyway, name it with --fingerprint");
}

Result<std::string> parse_fingerprint(std::string_view text) {
  std::string digits = to_lower(trimmed(text.substr(text.rfind('=') + 1)));
  std::erase(digits, ':');
  if (is_hex(digits, revocations::kDigestDigits)) return digits;
  return Error(Code::kBadRequest,
               "--fingerprint takes the 64 digits that `openssl x509 -noout -fingerprint -sha256` "
               "prints");
}

}  // namespace kubus::cli
