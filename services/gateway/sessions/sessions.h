// The dashboard's login; README.md describes it. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bus/ports/ports.h"
#include "services/common/net/login/protocol.h"
#include "services/common/net/reach/https.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

class IdTokens;

class Sessions {
 public:
  struct Known {
    login::Provider provider;
    login::Endpoints endpoints;
  };
  // kUnauthorized: the cluster has no provider with this issuer.
  using Providers = std::function<Result<Known>(const std::string& issuer)>;

  // `next` gets all requests but those to the routes below /ui/session/, with a session's token as
  // their only credential, and without the session's cookies and key.
  Sessions(bus::Clock& clock, bus::Random& random, reach::Https& https, Providers providers,
           HttpServer::Handler next)
      : clock_(clock),
        random_(random),
        https_(https),
        providers_(std::move(providers)),
        next_(std::move(next)) {}
  Sessions(const Sessions&) = delete;

  void handle(std::shared_ptr<Exchange> exchange);

 private:
  using Shared = std::shared_ptr<Exchange>;
  struct Running {
    std::string address;  // the browser's
    std::unique_ptr<reach::Call> call;
  };

  void pass_on(Shared exchange);
  void start(const Shared& exchange, const boost::json::value& body);
  void finish(const Shared& exchange, const boost::json::value& body);
  void refresh(const Shared& exchange);
  void end(const Shared& exchange);
  void obtain_tokens(const Shared& exchange, const login::Provider& provider,
                     const login::Call& call, const std::string& nonce,
                     const std::string& refresh_token);
  void keep(Exchange& exchange, const boost::json::object& session);
  // After a failure it answers the exchange, and doesn't call back.
  void send(const Shared& exchange, const login::Provider& provider, const login::Call& call,
            const std::function<void(const http::ClientAnswer&)>& then);

  bus::Clock& clock_;
  bus::Random& random_;
  reach::Https& https_;
  Providers providers_;
  HttpServer::Handler next_;
  std::map<uint64_t, Running> running_;
  uint64_t last_call_ = 0;
};

// Looks the issuer up in the gateway's providers. `tokens` must outlive the result.
Sessions::Providers providers_for_sessions(const IdTokens& tokens);

}  // namespace kubus::gateway
