#include "services/gateway/streams/protocols.h"

#include <algorithm>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::gateway {
namespace {

constexpr std::string_view kBearerPrefix = "base64url.bearer.authorization.k8s.io.";

std::vector<std::string> all_protocols(const HttpRequest& request) {
  return header_items(request, "sec-websocket-protocol");
}

bool is_bearer(const std::string& protocol) {
  return protocol.rfind(kBearerPrefix, 0) == 0;
}

}  // namespace

bool is_websocket(const HttpRequest& request) {
  return request.method == "GET" && to_lower(request.header("upgrade")) == "websocket";
}

std::vector<std::string> header_items(const HttpRequest& request, std::string_view name) {
  std::vector<std::string> out;
  auto [begin, end] = request.headers.equal_range(name);
  for (auto at = begin; at != end; ++at) {
    std::string_view rest = at->second;
    while (!rest.empty()) out.emplace_back(trimmed(take_until(&rest, ','), " \t"));
  }
  return out;
}

std::optional<std::string> choose_spdy_protocol(const HttpRequest& request,
                                                const std::vector<std::string>& known) {
  if (to_lower(request.header("upgrade")) != "spdy/3.1") return std::nullopt;
  std::vector<std::string> offered = header_items(request, "x-stream-protocol-version");
  auto found = std::find_first_of(known.begin(), known.end(), offered.begin(), offered.end());
  return found == known.end() ? std::nullopt : std::optional(*found);
}

std::shared_ptr<WebSocket> accept_spdy(Exchange& exchange, const std::string& protocol) {
  return exchange.switch_protocols({{"Connection", "Upgrade"},
                                    {"Upgrade", "SPDY/3.1"},
                                    {"X-Stream-Protocol-Version", protocol}});
}

std::vector<std::string> offered_protocols(const HttpRequest& request) {
  std::vector<std::string> out = all_protocols(request);
  std::erase_if(out, is_bearer);
  return out;
}

std::optional<std::string> choose_protocol(const HttpRequest& request,
                                           const std::vector<std::string>& known) {
  std::vector<std::string> offered = offered_protocols(request);
  if (offered.empty()) offered.emplace_back();
  for (const std::string& k : known) {
    if (std::find(offered.begin(), offered.end(), k) != offered.end()) return k;
  }
  return std::nullopt;
}

Result<std::string> protocol_bearer(const HttpRequest& request) {
  if (!is_websocket(request)) return std::string();
  std::vector<std::string> all = all_protocols(request);
  auto found = std::find_if(all.begin(), all.end(), is_bearer);
  if (found == all.end()) return std::string();
  auto refused = [](const char* why) {
    return Error(Code::kUnauthorized, std::string("Unauthorized: ") + why);
  };
  if (std::count_if(all.begin(), all.end(), is_bearer) > 1)
    return refused("more than one subprotocol holds a bearer token");
  if (all.size() == 1)
    return refused("the subprotocol with the bearer token needs another one beside it");
  auto token = codec::from_base64url(std::string_view(*found).substr(kBearerPrefix.size()));
  if (!token || token->empty()) return refused("the bearer token in the subprotocol is malformed");
  return std::string(token->begin(), token->end());
}

}  // namespace kubus::gateway
