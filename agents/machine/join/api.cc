#include "agents/machine/join/api.h"

#include <arpa/inet.h>

#include <boost/json.hpp>
#include <charconv>

#include "agents/machine/join/https.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/pki/bundles.h"
#include "services/common/host/pki/ca_hash.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;
using boost::system::error_code;

constexpr uint16_t kApiPort = 6443;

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

Result<FirstAnswer> request_first(const ClusterAddress& server, const std::string& hash,
                                  const std::string& token, const std::string& path,
                                  const json::object& body) {
  constexpr int kFirstFailure = 400;
  std::string ca;
  auto trusts = [&](const std::string& sent) {
    ca = sent;
    return pki::ca_hash(ca) == hash;
  };
  auto answer =
      request_https({.trusts = trusts}, server.str(), path,
                    {{"Content-Type", "application/json"}, {"Authorization", "Bearer " + token}},
                    body.empty() ? "" : json::serialize(body));
  if (!ca.empty() && pki::ca_hash(ca) != hash) {
    return Error(Code::kUnauthorized, "the server at " + server.str() +
                                          " has another certificate authority, " +
                                          pki::ca_hash(ca) + "; check the address and --ca-hash");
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
