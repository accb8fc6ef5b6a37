#include "services/gateway/auth/issuer.h"

#include <boost/json.hpp>

#include "schemas/lib/base/strings.h"
#include "services/gateway/api/answers.h"

namespace kubus::gateway {
namespace {

constexpr const char* kKeysPath = "/openid/v1/jwks";

// Whether the request is for `document`, at the root or below the issuer's path.
bool is_for_document(const HttpRequest& request, std::string_view document,
                     std::string_view issuer) {
  std::string_view path = request.path;
  if (!path.ends_with(document)) return false;
  path.remove_suffix(document.size());
  size_t start = issuer.find('/', std::string_view("https://").size());
  return path.empty() ||
         (start != issuer.npos && trimmed(path, "/") == trimmed(issuer.substr(start), "/"));
}

// The name of the default issuer resolves only inside the cluster, so its keys are where the client
// has just reached this server.
std::string configuration(const HttpRequest& request, const boost::json::array& keys,
                          const IssuerNames& names) {
  boost::json::array algorithms;
  for (const boost::json::value& key : keys) {
    if (algorithms.empty() || algorithms.back() != key.at("alg"))
      algorithms.push_back(key.at("alg"));
  }
  std::string host = request.header("host"), base(trimmed(names.issuer, "/"));
  if (base.empty()) base = host.empty() ? std::string(token::kIssuer) : "https://" + host;
  return boost::json::serialize(boost::json::object{
      {"issuer", names.issuer.empty() ? std::string(token::kIssuer) : names.issuer},
      {"jwks_uri", names.jwks_uri.empty() ? base + kKeysPath : names.jwks_uri},
      {"response_types_supported", {"id_token"}},
      {"subject_types_supported", {"public"}},
      {"id_token_signing_alg_values_supported", algorithms}});
}

}  // namespace

bool answer_issuer(Exchange& exchange, const token::Verifier* key, const IssuerNames& names) {
  const HttpRequest& r = exchange.request();
  if (!key || r.method != "GET") return false;
  if (is_for_document(r, "/.well-known/openid-configuration", names.issuer)) {
    answer_cacheable(exchange, "application/json", configuration(r, key->web_keys(), names));
    return true;
  }
  if (!is_for_document(r, kKeysPath, names.issuer)) return false;
  boost::json::object keys;
  keys["keys"] = key->web_keys();
  answer_cacheable(exchange, "application/jwk-set+json", boost::json::serialize(keys));
  return true;
}

}  // namespace kubus::gateway
