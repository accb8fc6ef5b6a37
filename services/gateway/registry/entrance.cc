#include "services/gateway/registry/entrance.h"

#include <boost/json/parse.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/registry/protocol.h"
#include "services/gateway/http/forwarding.h"

namespace kubus::gateway::registry {
namespace {

class RegistryExchange final : public ForwardingExchange {
 public:
  explicit RegistryExchange(const std::shared_ptr<Exchange>& inner)
      : ForwardingExchange(inner), plain_(*inner), request_(inner->request()) {
    auto header = request_.headers.find("authorization");
    if (header == request_.headers.end()) return;
    std::string_view value = header->second;
    if (to_lower(take_until(&value, ' ')) != "basic") return;
    Buffer decoded = codec::from_base64(value).value_or(Buffer());
    // Tokens have no colon, but names such as system:serviceaccount:shop:ci have.
    std::string pair(decoded.begin(), decoded.end());
    header->second = "Bearer " + pair.substr(pair.rfind(':') + 1);
  }

  const HttpRequest& request() const override { return request_; }
  void set_peer(Peer peer) override {
    request_.peer = peer;
    plain_.set_peer(std::move(peer));
  }
  void respond(int status, std::string_view type, std::string body, Headers headers) override {
    if (status != 401)
      return plain_.respond(status, type, std::move(body), guarded(std::move(headers)));
    boost::system::error_code ignored;
    std::string why = string_in(boost::json::parse(body, ignored), "message");
    images::refuse(plain_,
                   Error(Code::kUnauthorized, why + "; log in with your token as the password"),
                   guarded({{"WWW-Authenticate", R"(Basic realm="kubus")"}}));
  }
  void start_stream(int status, std::string_view type, Headers headers) override {
    plain_.start_stream(status, type, guarded(std::move(headers)));
  }

 private:
  static Headers guarded(Headers headers) {
    headers.insert(headers.end(), {{"Docker-Distribution-API-Version", "registry/2.0"},
                                   {"X-Content-Type-Options", "nosniff"},
                                   {"Content-Security-Policy", "sandbox; default-src 'none'"}});
    return headers;
  }

  Exchange& plain_;
  HttpRequest request_;
};

}  // namespace

bool is_upload(std::string_view method, std::string_view target) {
  return target.starts_with("/v2/") && (method == "POST" || method == "PUT" || method == "PATCH");
}

std::shared_ptr<Exchange> enter(std::shared_ptr<Exchange> exchange) {
  const std::vector<std::string>& path = exchange->request().segments;
  if (path.empty() || path[0] != "v2") return exchange;
  return std::make_shared<RegistryExchange>(exchange);
}

}  // namespace kubus::gateway::registry
