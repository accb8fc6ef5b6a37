// The Kubernetes API over HTTPS, translated into bus requests and back. Keeps no state except
// caches: several can run side by side.
#pragma once

#include <memory>

#include "bus/kit/client.h"
#include "bus/kit/kind_follower.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/net/bytestream/ports.h"
#include "services/common/net/reach/dialer.h"
#include "services/gateway/aggregation/aggregator.h"
#include "services/gateway/api/format.h"
#include "services/gateway/api/openapi.h"
#include "services/gateway/api/path.h"
#include "services/gateway/auth/certificates.h"
#include "services/gateway/auth/id_tokens.h"
#include "services/gateway/auth/issuer.h"
#include "services/gateway/auth/logins.h"
#include "services/gateway/auth/tokens.h"
#include "services/gateway/auth/user_tokens.h"
#include "services/gateway/custom/custom_objects.h"
#include "services/gateway/custom/custom_openapi.h"
#include "services/gateway/http/http.h"
#include "services/gateway/lists.h"
#include "services/gateway/metrics.h"
#include "services/gateway/monitoring.h"
#include "services/gateway/readiness.h"
#include "services/gateway/remote/remote_clients.h"
#include "services/gateway/watch/hub.h"

namespace kubus::gateway {

class Gateway {
 public:
  // Without `tokens`, bearer tokens are refused.
  Gateway(bus::Ports ports, kit::ClientOptions options, std::unique_ptr<token::Verifier> tokens,
          stream::StreamDialer& dialer);
  Gateway(const Gateway&) = delete;

  // Answers one request, now or later. Never blocks. Loop thread only.
  void handle(std::shared_ptr<Exchange> exchange);
  kit::Client& client() { return client_; }
  Conversions& conversions() { return custom_.conversions(); }
  reach::Https& https() { return *https_; }  // after reach_servers()
  // Passes authenticated requests below /history to `handler`.
  void serve_history(HttpServer::Handler handler) { history_ = std::move(handler); }
  // The same for /v2.
  void serve_registry(HttpServer::Handler handler) { registry_ = std::move(handler); }
  // Lets the gateway call conversion webhooks and aggregated APIs.
  void reach_servers(std::unique_ptr<reach::Dialer> dialer,
                     std::function<FrontProxy()> front_proxy);
  IdTokens& id_tokens() { return id_tokens_; }
  // With an issuer, its documents need no credentials: outside verifiers have none.
  void set_issuer(IssuerNames names) { issuer_ = std::move(names); }
  // See Tokens::follow_key().
  void follow_token_key(std::function<std::string()> read) { tokens_.follow_key(std::move(read)); }
  // Ends all watches regularly, before the server closes.
  void end_watches() { hub_.end_watches(); }

 private:
  void handle_authenticated(std::shared_ptr<Exchange> exchange);
  void handle_with_kinds(std::shared_ptr<Exchange> exchange);
  void reject_unauthenticated(Exchange& exchange, const Error& why);
  std::span<const ForeignVersion> foreign() const {
    return aggregator_ ? aggregator_->versions() : std::span<const ForeignVersion>();
  }
  bool handle_public(Exchange& exchange);
  void handle_resource(std::shared_ptr<Exchange> exchange, const ResourcePath& path);
  void on_answer(const std::shared_ptr<Exchange>& exchange, const ResourcePath& path,
                 const std::string& verb, const Format& format, Result<kit::Answer> answer);
  void handle_stream(std::shared_ptr<Exchange> exchange, const ResourcePath& path);
  void forward_ports(const std::shared_ptr<Exchange>& exchange, const ResourcePath& path);
  void serve_remote_cli(Exchange& exchange);
  void answer_guarded_path(std::shared_ptr<Exchange> exchange);

  bus::Ports ports_;
  kit::Client client_;
  std::unique_ptr<reach::Dialer> servers_;  // these three are null until reach_servers()
  std::unique_ptr<reach::Https> https_;
  kit::KindFollower follower_{ports_, client_};
  CustomObjects custom_{ports_, client_};
  std::unique_ptr<Aggregator> aggregator_;
  Hub hub_;
  HttpServer::Handler history_, registry_;
  Lists lists_;
  Metrics metrics_;
  Monitoring monitoring_;
  Readiness readiness_;
  OpenApi openapi_;
  CustomOpenApi custom_openapi_{ports_, custom_.definitions(), openapi_};
  IssuerNames issuer_;
  IdTokens id_tokens_{ports_, client_};
  Tokens tokens_;
  UserTokens user_tokens_;
  Certificates certificates_{ports_, client_.options()};
  LoginRecorder logins_{ports_, client_};
  stream::StreamDialer& dialer_;
  RemoteClients remote_clients_{ports_, client_, dialer_};
  metrics::Counter& requests_ =
      metrics::counter("kubus_gateway_requests_total", "HTTP requests received.");
  metrics::Counter& failures_ =
      metrics::counter("kubus_gateway_failures_total", "Requests answered with an error.");
  bus::Instant second_started_;  // in which rejected_ requests were reported to the store
  int rejected_ = 0;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
