#include "services/gateway/gateway.h"

#include <algorithm>
#include <boost/json.hpp>

#include "bus/kit/past_clock.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/token/person.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/net/bytestream/tickets.h"
#include "services/common/net/reach/client.h"
#include "services/common/net/remote/frames.h"
#include "services/dashboard/serve/sites.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/api/body.h"
#include "services/gateway/api/discovery.h"
#include "services/gateway/api/impersonation.h"
#include "services/gateway/api/requests.h"
#include "services/gateway/api/warnings.h"
#include "services/gateway/auth/issuer.h"
#include "services/gateway/auth/paths.h"
#include "services/gateway/auth/provider_routes.h"
#include "services/gateway/collections.h"
#include "services/gateway/custom/deprecation.h"
#include "services/gateway/patches.h"
#include "services/gateway/streams/connect.h"
#include "services/gateway/streams/forward.h"
#include "services/gateway/streams/log.h"
#include "services/gateway/streams/messages.h"
#include "services/gateway/streams/process.h"
#include "services/gateway/streams/protocols.h"
#include "services/gateway/streams/proxy.h"
#include "services/gateway/watch/watcher.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

// Kubernetes answers the deletion of these with the object, and generated clients accept nothing
// else.
bool returns_deleted_object(const schema::KindInfo& kind) {
  constexpr std::string_view kResources[] = {"csidrivers",
                                             "csinodes",
                                             "deviceclasses",
                                             "persistentvolumeclaims",
                                             "persistentvolumes",
                                             "pods",
                                             "podtemplates",
                                             "resourceclaims",
                                             "resourceclaimtemplates",
                                             "resourcequotas",
                                             "resourceslices",
                                             "serviceaccounts",
                                             "services",
                                             "storageclasses",
                                             "volumeattachments",
                                             "volumeattributesclasses"};
  return std::ranges::count(kResources, kind.builtin_resource()) > 0;
}

// The Status that answers a completed deletion of other kinds.
std::string deleted_status(const ResourcePath& path, std::string_view uid) {
  json::object details{{"name", path.name}, {"kind", path.kind->resource}};
  if (!path.kind->group.empty()) details["group"] = path.kind->group;
  if (!uid.empty()) details["uid"] = uid;
  return json::serialize(json::object{{"kind", "Status"},
                                      {"apiVersion", "v1"},
                                      {"metadata", json::object()},
                                      {"status", "Success"},
                                      {"details", std::move(details)}});
}

std::optional<Object> object_of(const kit::Answer& answer, const schema::KindInfo& kind) {
  const auto* bytes = answer.outcome().object();
  if (!bytes) return std::nullopt;
  return Object::from(kind, answer.payload().part({bytes->data(), bytes->size()}));
}

// Returns the token of "Authorization: Bearer TOKEN" or of a WebSocket's subprotocol; "" if there
// is none.
Result<std::string> bearer_of(const HttpRequest& request) {
  constexpr std::string_view kScheme = "bearer ";
  std::string value = request.header("authorization");
  bool bearer =
      value.size() > kScheme.size() && to_lower(value.substr(0, kScheme.size())) == kScheme;
  return bearer ? value.substr(kScheme.size()) : protocol_bearer(request);
}

// Returns "etcd" for /readyz/etcd, and "" if the path names no single health check.
std::string_view health_check_of(const HttpRequest& request) {
  const std::vector<std::string>& s = request.segments;
  if (s.size() != 2 || (s[0] != "healthz" && s[0] != "livez" && s[0] != "readyz")) return "";
  return s[1];
}

// A definition can take over the built-in kinds of the Gateway API at any time.
bool may_be_taken_over(const schema::KindInfo& kind) {
  return !kind.custom && kind.type->body != 0;
}

}  // namespace

Gateway::Gateway(bus::Ports ports, kit::ClientOptions options,
                 std::unique_ptr<token::Verifier> tokens, stream::StreamDialer& dialer)
    : ports_(ports),
      client_(ports, std::move(options)),
      hub_(ports, client_),
      lists_(ports, client_, &custom_),
      metrics_(ports, client_),
      monitoring_(ports, client_),
      readiness_(ports, client_),
      openapi_(ports.kinds),
      tokens_(ports, client_, std::move(tokens)),
      user_tokens_(ports, client_),
      dialer_(dialer) {
  tokens_.use(&id_tokens_);
  follower_.on_change([this](uint16_t number) {
    custom_.definitions().drop(number);
    hub_.retire(number);
  });
}

void Gateway::reach_servers(std::unique_ptr<reach::Dialer> dialer,
                            std::function<FrontProxy()> front_proxy) {
  servers_ = std::move(dialer);
  https_ = reach::make_https(ports_.clock, *servers_);
  custom_.conversions().use(*https_);
  aggregator_ =
      std::make_unique<Aggregator>(ports_, client_, *servers_, *https_, std::move(front_proxy));
}

void Gateway::handle(std::shared_ptr<Exchange> exchange) {
  requests_.Increment();
  if (exchange->request().path == "/readyz") return readiness_.answer(std::move(exchange));
  if (handle_public(*exchange)) return;
  const HttpRequest& r = exchange->request();
  if (dashboard::borrows_certificate(r)) {
    failures_.Increment();
    return answer_error(
        *exchange, Error(Code::kForbidden, "another site may not use your client certificate"));
  }
  if (!r.peer.user.empty()) {
    return certificates_.authenticate(exchange, [this, exchange](auto guarded) {
      if (!guarded) return reject_unauthenticated(*exchange, guarded.error());
      handle_authenticated(*std::move(guarded));
    });
  }
  auto bearer = bearer_of(r);
  if (!bearer) return reject_unauthenticated(*exchange, bearer.error());
  if (bearer->empty()) {
    return reject_unauthenticated(*exchange,
                                  Error(Code::kUnauthorized,
                                        "Unauthorized: a client certificate of the cluster or a "
                                        "service account's token is needed"));
  }
  if (!token::person_of(*bearer).empty()) {
    return user_tokens_.authenticate(*bearer, exchange, [this, exchange](auto guarded) {
      if (!guarded) return reject_unauthenticated(*exchange, guarded.error());
      handle_authenticated(*std::move(guarded));
    });
  }
  tokens_.authenticate(*bearer, [this, exchange, token = *bearer](Result<Peer> peer) {
    if (!peer) return reject_unauthenticated(*exchange, peer.error());
    exchange->set_peer(*std::move(peer));
    handle_authenticated(tokens_.guard(token, exchange));
  });
}

// Also sends the request to the store, as an anonymous one: the store refuses it and records it in
// the audit. Limited to a few requests a second.
void Gateway::reject_unauthenticated(Exchange& exchange, const Error& why) {
  constexpr int kMaxReported = 20;
  failures_.Increment();
  answer_error(exchange, why);
  auto path = parse_resource_path(exchange.request().segments, ports_.kinds);
  if (why.code != Code::kUnauthorized || !path) return;
  bus::Instant now = ports_.clock.now();
  if (now - second_started_ >= std::chrono::seconds(1)) {
    second_started_ = now;
    rejected_ = 0;
  }
  if (rejected_++ < kMaxReported)
    client_.call(anonymous_request(exchange.request(), *path, ports_.kinds),
                 [](Result<kit::Answer>) {});
}

void Gateway::handle_authenticated(std::shared_ptr<Exchange> exchange) {
  const HttpRequest& r = exchange->request();
  logins_.note(r.peer);
  if (auto other = impersonated(r); !other) return answer_error(*exchange, other.error());
  if (r.path == pod_network::kClientAddressPath)
    return answer_json(*exchange, 200,
                       boost::json::serialize(boost::json::object{{"address", r.address}}));
  if (r.path == "/metrics" || r.path == kProvidersPath)
    return answer_guarded_path(std::move(exchange));
  if (health_check_of(r) == "ping") return answer_text(*exchange, 200, "ok");
  if (health_check_of(r) == "etcd" || r.path == "/readyz/etcd-readiness")
    return readiness_.answer(std::move(exchange));
  if (r.path == remote::kPath) return serve_remote_cli(*exchange);
  if (answer_issuer(*exchange, tokens_.key(), issuer_)) return;
  if (aggregator_ &&
      aggregator_->answer(exchange, [this](auto e) { handle_authenticated(std::move(e)); }))
    return;
  if (registry_ && !r.segments.empty() && r.segments.front() == "v2")
    return registry_(std::move(exchange));
  if (history_ && !r.segments.empty() && r.segments.front() == "history")
    return history_(std::move(exchange));
  auto path = parse_resource_path(r.segments, ports_.kinds);
  if (path && !may_be_taken_over(*path->kind)) return handle_resource(std::move(exchange), *path);
  if (!r.segments.empty() && r.segments[0] != "apis" && r.segments[0] != "openapi")
    return handle_with_kinds(std::move(exchange));
  // The client may know of a definition that this gateway hasn't seen yet.
  follower_.catch_up([this, exchange] { handle_with_kinds(exchange); });
}

void Gateway::handle_with_kinds(std::shared_ptr<Exchange> exchange) {
  if (exchange->request().path == "/openapi/v2" && !foreign().empty()) {
    return aggregator_->read_openapi([this, exchange](std::vector<std::string> documents) {
      if (!custom_openapi_.answer(exchange, std::move(documents))) openapi_.answer(*exchange);
    });
  }
  if (answer_discovery(*exchange, ports_.kinds, foreign()) || custom_openapi_.answer(exchange) ||
      openapi_.answer(*exchange, foreign()))
    return;
  auto path = parse_resource_path(exchange->request().segments, ports_.kinds);
  if (!path) return answer_text(*exchange, 404, "404 page not found\n");
  handle_resource(std::move(exchange), *path);
}

bool Gateway::handle_public(Exchange& exchange) {
  const std::string& path = exchange.request().path;
  if (path == "/healthz" || path == "/livez") {
    answer_text(exchange, 200, "ok");
    return true;
  }
  if (answer_login_discovery(exchange, id_tokens_)) return true;
  if (!issuer_.issuer.empty() && answer_issuer(exchange, tokens_.key(), issuer_)) return true;
  return path == "/version" && answer_discovery(exchange, ports_.kinds);
}

void Gateway::handle_resource(std::shared_ptr<Exchange> exchange, const ResourcePath& path) {
  const HttpRequest& r = exchange->request();
  std::string verb = verb_of(r, path);
  exchange = monitoring_.measure(std::move(exchange), path, verb);
  exchange = warn_if_deprecated(std::move(exchange), *path.kind, ports_.kinds);
  if (is_stream(path)) return handle_stream(std::move(exchange), path);
  const std::vector<std::string>& verbs = path.kind->verbs;
  bool unwatched = verb == "watch" && std::find(verbs.begin(), verbs.end(), verb) == verbs.end();
  if (verb.empty() || unwatched) {
    return answer_error(
        *exchange,
        Error(Code::kMethodNotAllowed, "the server does not allow " + r.method + " here"), path);
  }
  const schema::KindInfo& kind = path.kind->body_of(path.subresource);
  auto format = negotiate(r, &kind);
  if (!format) return answer_error(*exchange, format.error(), path);
  if (verb == "watch") {
    if (prefers_yaml(r)) {
      Error json_only(Code::kNotAcceptable, "a watch is available as application/json only");
      return answer_error(*exchange, json_only, path);
    }
    if (is_websocket(r)) exchange = watch_over_websocket(std::move(exchange));
    return start_watch(ports_, client_, hub_, custom_, std::move(exchange), path, *format);
  }
  auto on_failure = [this] { failures_.Increment(); };
  if (Metrics::serves(path) && (verb == "get" || verb == "list"))
    return metrics_.answer(std::move(exchange), path, *format, on_failure);
  if (verb == "list") return lists_.answer(std::move(exchange), path, *format, on_failure);
  if (verb == "deletecollection")
    return delete_collection(ports_, client_, custom_, std::move(exchange), path, *format,
                             on_failure);
  auto request = translate(r, path, verb, ports_.kinds);
  if (!request) {
    failures_.Increment();
    return answer_error(*exchange, request.error(), path);
  }
  // Errors name the object; the path of a create doesn't.
  ResourcePath target = path;
  target.name = request->operations[0]->name;
  auto done =
      lifetime_.bind([this, exchange, target, verb, format = *format](Result<kit::Answer> answer) {
        on_answer(exchange, target, verb, format, std::move(answer));
      });
  if (path.kind->custom) return custom_.call(*std::move(request), *path.kind, std::move(done));
  bool converted = &ports_.kinds.storage_version(kind) != &kind;
  if (converted && request->operations[0]->verb == wire::Verb::Patch)
    return send_converted_patch(client_, *std::move(request), kind, std::move(done));
  client_.call(*std::move(request), std::move(done));
}

void Gateway::on_answer(const std::shared_ptr<Exchange>& exchange, const ResourcePath& path,
                        const std::string& verb, const Format& format, Result<kit::Answer> answer) {
  Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
  if (!status) {
    failures_.Increment();
    return answer_error(*exchange, status.error(), path, "",
                        answer ? warning_headers(answer->outcome()) : Headers());
  }
  const wire::Outcome& outcome = answer->outcome();
  Headers headers = warning_headers(outcome);
  if (verb == "delete" && outcome.gone()) {
    auto last = object_of(*answer, ports_.kinds.storage_version(*path.kind));
    if (!last || !returns_deleted_object(*path.kind))
      return answer_json(*exchange, 200, deleted_status(path, last ? last->uid() : ""),
                         std::move(headers));
  }
  int code = verb == "create" || outcome.created() ? 201 : 200;
  auto object = object_of(*answer, ports_.kinds.storage_version(*format.kind));
  // Some answers hold no object (Binding, Eviction): they are a Status.
  if (!object) {
    return answer_json(*exchange, code, R"({"kind":"Status","apiVersion":"v1","status":"Success"})",
                       std::move(headers));
  }
  auto send = [this, exchange, format, code, headers](const Object& shown) {
    answer_json(*exchange, code, write_object(shown, format, kit::age_reference(ports_.clock)),
                headers);
  };
  if (object->kind().builtin_name() == "TokenReview")
    return complete_review(id_tokens_, *object, send);
  if (is_shown_as_stored(*object, *format.kind)) return send(*object);
  custom_.select(format, {}, {*object}, [exchange, path, send](const auto& shown) {
    if (!shown) return answer_error(*exchange, shown.error(), path);
    send(shown->front());
  });
}

// The store authorizes the request and issues a ticket for the kubelet. A dry run only authorizes:
// for redirects, for upgrades that are not served, and for ports, each connection of which gets its
// own ticket.
void Gateway::handle_stream(std::shared_ptr<Exchange> exchange, const ResourcePath& path) {
  const HttpRequest& r = exchange->request();
  bool forward = path.subresource == "portforward";
  bool proxy = path.subresource == "proxy", redirect = proxy && lacks_proxy_slash(r);
  Status upgrade = forward                     ? check_forward_upgrade(r)
                   : proxy                     ? Status()
                   : path.subresource == "log" ? check_log_upgrade(r)
                                               : check_process_upgrade(r);
  auto request = connect_request(r, path, ports_.clock.wall_ns());
  if (!request) return answer_error(*exchange, request.error(), path);
  request->dry_run = forward || redirect || !upgrade;
  client_.call(*std::move(request), lifetime_.bind([this, exchange, path, forward, proxy, redirect,
                                                    upgrade](Result<kit::Answer> answer) {
    Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
    if (status) status = upgrade;
    if (!status) {
      failures_.Increment();
      return answer_error(*exchange, status.error(), path);
    }
    if (forward) return forward_ports(exchange, path);
    if (redirect) return redirect_to_proxy_slash(*exchange);
    auto ticket = stream::ticket_of(answer->outcome());
    if (!ticket) return answer_error(*exchange, ticket.error(), path);
    if (proxy) return answer_proxy(ports_.clock, dialer_, *ticket, exchange, path);
    if (path.subresource == "log") return answer_log(dialer_, *ticket, exchange, path);
    answer_process(dialer_, *ticket, exchange, path);
  }));
}

void Gateway::forward_ports(const std::shared_ptr<Exchange>& exchange, const ResourcePath& path) {
  auto ask = [this, path, asked = exchange->request()](
                 int port, std::function<void(Result<stream::Ticket>)> done) {
    auto request = connect_request(asked, path, ports_.clock.wall_ns());
    if (!request) return done(request.error());
    request->operations[0]->connect->port = port;
    client_.call(*std::move(request), [done](Result<kit::Answer> answer) {
      Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
      done(status ? stream::ticket_of(answer->outcome()) : status.error());
    });
  };
  answer_forward(dialer_, std::move(ask), exchange);
}

// Not for browsers: any page could use their client certificates.
void Gateway::serve_remote_cli(Exchange& exchange) {
  const HttpRequest& r = exchange.request();
  if (!is_websocket(r) || choose_protocol(r, {remote::kProtocol}) != remote::kProtocol ||
      !r.header("origin").empty())
    return answer_error(exchange, Error(Code::kBadRequest, "this path is a WebSocket for `kubus`"));
  wire::RequestT identity;
  set_identity(r, &identity);
  remote_clients_.serve(exchange.upgrade(remote::kProtocol), identity);
}

// The store decides who can get URLs that are no resources.
void Gateway::answer_guarded_path(std::shared_ptr<Exchange> exchange) {
  auto on_review = [this, exchange](Result<kit::Answer> answer) {
    Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
    if (status) status = check_path_review(exchange->request(), *answer);
    if (!status) return answer_error(*exchange, status.error());
    if (exchange->request().path == kProvidersPath) return answer_providers(exchange, id_tokens_);
    monitoring_.answer(exchange);
  };
  client_.call(path_review(exchange->request()), lifetime_.bind(on_review));
}

}  // namespace kubus::gateway
