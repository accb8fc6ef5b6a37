#include "services/gateway/aggregation/aggregator.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "bus/kit/reports.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/net/reach/client.h"
#include "services/gateway/aggregation/forwarding.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/api/impersonation.h"
#include "services/gateway/auth/paths.h"
#include "services/gateway/streams/proxy.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

// A store of an earlier release has no APIServices.
constexpr bus::Duration kStartPatience = std::chrono::seconds(2);
constexpr bus::Duration kKeepOpenApi = std::chrono::seconds(30);

// Returns the APIService and the request that an autoscaler's query stands for.
Result<std::pair<std::string, reach::Request>> metrics_request(const json::value& query) {
  HttpRequest parsed;
  parsed.method = "GET";
  std::string target = reach::encoded_path(text_in(query, "path"));
  bool valid = parse_target(target, &parsed) && access_of(parsed) && parsed.segments.size() > 3;
  std::string group = valid ? parsed.segments[1] : "";
  if (group != "metrics.k8s.io" && group != "custom.metrics.k8s.io" &&
      group != "external.metrics.k8s.io")
    return Error(Code::kBadRequest, "the path is none of an API of metrics");
  char separator = '?';
  for (const char* key : {"labelSelector", "metricLabelSelector"}) {
    if (text_in(query, key).empty()) continue;
    target += fmt::format("{}{}={}", std::exchange(separator, '&'), key,
                          reach::percent_encoded(text_in(query, key)));
  }
  // Adapters' charts bind their roles to this account.
  Peer user{"system:serviceaccount:kube-system:horizontal-pod-autoscaler",
            {"system:serviceaccounts", "system:serviceaccounts:kube-system"}};
  reach::Request request{{"GET", std::move(target), *remote_user_headers(user)}};
  request.message.headers.emplace_back("Accept", "application/json");
  return std::pair(api_service_name(parsed), std::move(request));
}

json::object metrics_answer(const Result<reach::Answer>& answer, size_t max_bytes) {
  constexpr int kOk = 200;
  constexpr size_t kMaxMessageBytes = 1000;
  if (!answer) return {{"error", answer.error().message}};
  if (answer->body.size() + kMaxMessageBytes > max_bytes)
    return {{"error", "the answer is too large"}};
  boost::system::error_code malformed;
  json::value body = json::parse(answer->body, malformed);
  if (answer->status == kOk && !malformed) return {{"body", answer->body}};
  std::string_view message = text_in(body, "message");
  if (!message.empty() && message.size() <= kMaxMessageBytes) return {{"error", message}};
  return {{"error", fmt::format("status {} without metrics", answer->status)}};
}

}  // namespace

Aggregator::Aggregator(bus::Ports ports, kit::Client& client, reach::Dialer& dialer,
                       reach::Https& https, std::function<FrontProxy()> front_proxy)
    : ports_(ports),
      client_(client),
      https_(https),
      connections_(ports.clock, dialer),
      servers_(ports, client, https, std::move(front_proxy)),
      starting_(ports.clock.after(kStartPatience, [this] { release_held(); })),
      subscription_(ports.bus.subscribe(client.subjects().stats_of("aggregated"),
                                        [this](const bus::Message& m) { on_metrics_query(m); })) {
  servers_.informer().on_progress([this] {
    if (starting_ && servers_.informer().synced()) release_held();
  });
}

void Aggregator::release_held() {
  starting_.reset();
  for (const auto& resume : std::exchange(held_, {})) resume();
}

bool Aggregator::answer(const std::shared_ptr<Exchange>& exchange,
                        const HttpServer::Handler& again) {
  const HttpRequest& r = exchange->request();
  if (starting_ && !servers_.informer().synced() && r.path.starts_with("/apis")) {
    held_.emplace_back([exchange, again] { again(exchange); });
    return true;
  }
  if (servers_.versions().empty()) return false;
  std::string name = api_service_name(r);
  if (!servers_.has(name)) return false;
  auto access = access_of(r);
  if (!access) {
    answer_error(*exchange, access.error());
    return true;
  }
  auto done =
      lifetime_.bind([this, exchange, name, access = *access](const Result<kit::Answer>& review) {
        Status status = review ? kit::status_of(review->outcome()) : Status(review.error());
        if (!status) return answer_error(*exchange, status.error());
        auto other = impersonated(exchange->request());
        const Peer& user = other && *other ? **other : exchange->request().peer;
        if (!is_allowed(*review)) return answer_error(*exchange, access_denied(user.user, access));
        forward(exchange, name, user);
      });
  client_.call(access_review(r, *std::move(access)), std::move(done));
  return true;
}

void Aggregator::forward(const std::shared_ptr<Exchange>& exchange, const std::string& name,
                         const Peer& user) {
  auto server = servers_.server(name);
  if (!server) return answer_error(*exchange, server.error());
  auto identity = remote_user_headers(user);
  if (!identity) return answer_error(*exchange, identity.error());
  const HttpRequest& r = exchange->request();
  Upstream to;
  to.url = {.host = r.header("host"), .path = forwarded_target(r)};
  to.head = aggregated_head(r, to.url, authority_of(server->to), *identity);
  to.open = [this, server = *server](stream::Stream::Handlers handlers) {
    return connections_.take(server, std::move(handlers));
  };
  to.keep = [this, server = *server](reach::Connection connection) {
    connections_.keep(server, std::move(connection));
  };
  to.failed = [this, name, server = *server] {
    connections_.drop(server);
    servers_.suspect(name);
  };
  answer_from(ports_.clock, std::move(to), exchange);
}

void Aggregator::on_metrics_query(const bus::Message& message) {
  auto query = kit::decode_report(kit::Report::kMetricsQuery, message.payload.view());
  if (!query || !client_.subjects().reply_belongs_to(message.reply, "controllers")) return;
  auto reply = [this, to = bus::Subject::received(message.reply)](const Result<reach::Answer>& a) {
    json::object answer = metrics_answer(a, ports_.bus.max_payload());
    ports_.bus.publish(to, kit::encode_report(kit::Report::kMetricsAnswer, answer));
  };
  auto request = metrics_request(*query);
  if (!request) return reply(request.error());
  auto server = servers_.server(request->first);
  if (!server) return reply(server.error());
  send(*server, std::move(request->second), std::move(reply));
}

struct Aggregator::Documents {
  std::string apis;    // the available ones, with their resources
  size_t missing = 0;  // answers
  std::vector<std::string> texts;
  std::vector<std::function<void(std::vector<std::string>)>> waiting;

  void add(Result<reach::Answer> answer) {
    constexpr int kOk = 200;
    if (answer && answer->status == kOk && !answer->body.empty())
      texts.push_back(std::move(answer->body));
    if (--missing != 0) return;
    std::ranges::sort(texts);
    for (const auto& done : std::exchange(waiting, {})) done(texts);
  }
};

void Aggregator::read_openapi(std::function<void(std::vector<std::string>)> done) {
  std::map<reach::Destination, reach::Server> available;
  std::string apis;
  for (const ForeignVersion& api : versions()) {
    std::string name = fmt::format("{}.{}", api.version, api.group);
    auto server = servers_.server(name);
    if (!server) continue;
    available.emplace(server->to, *server);
    apis.append(name).append(json::serialize(api.resources));
  }
  if (!documents_ || documents_->apis != apis) {
    documents_ = std::make_shared<Documents>(Documents{std::move(apis), available.size(), {}, {}});
    documents_expiry_ = ports_.clock.after(kKeepOpenApi, [this] { documents_.reset(); });
    for (const auto& [to, server] : available) {
      send(server, own_request("/openapi/v2"),
           [documents = documents_](Result<reach::Answer> a) { documents->add(std::move(a)); });
    }
  }
  if (documents_->missing == 0) return done(documents_->texts);
  documents_->waiting.push_back(std::move(done));
}

void Aggregator::send(const reach::Server& server, reach::Request request,
                      reach::Https::Done done) {
  auto at = calls_.emplace(calls_.end());
  *at = https_.send(server, std::move(request),
                    [this, at, done = std::move(done)](Result<reach::Answer> answer) {
                      calls_.erase(at);
                      done(std::move(answer));
                    });
}

}  // namespace kubus::gateway
