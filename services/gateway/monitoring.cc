#include "services/gateway/monitoring.h"

#include "bus/kit/requests.h"
#include "bus/metrics/replies.h"
#include "bus/metrics/scrape.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/kept/query.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/api/requests.h"
#include "services/gateway/http/forwarding.h"

namespace kubus::gateway {
namespace {

constexpr const char* kPrometheusText = "text/plain; version=0.0.4";
constexpr std::chrono::seconds kPatienceForLeader{1};

// As Kubernetes labels them.
std::string verb_label(const HttpRequest& request, const ResourcePath& path,
                       const std::string& verb) {
  if (verb.empty()) return "other";
  if (is_stream(path)) return "CONNECT";
  if (verb == "list") return "LIST";
  return verb == "watch" ? "WATCH" : request.method;
}

// Alerts allow a request more time the more objects it can cover.
const char* scope_label(const ResourcePath& path, const std::string& verb) {
  if (!path.name.empty() || verb == "create") return "resource";
  return path.ns.empty() ? "cluster" : "namespace";
}

// Whether these are the metrics of an instance that waits for its election.
bool is_of_standby(std::string_view text) {
  size_t line = text.find("\nleader_election_master_status{");
  return line != text.npos && text.substr(0, text.find('\n', line + 1)).ends_with(" 0");
}

}  // namespace

class Monitoring::Measured final : public ForwardingExchange {
 public:
  Measured(std::shared_ptr<Exchange> inner, Series& series, bus::Clock& clock)
      : ForwardingExchange(std::move(inner)), series_(series), clock_(clock), began_(clock.now()) {}

  void respond(int status, std::string_view type, std::string body, Headers headers) override {
    count(status);
    ForwardingExchange::respond(status, type, std::move(body), std::move(headers));
  }
  void start_stream(int status, std::string_view type, Headers headers) override {
    count(status);
    ForwardingExchange::start_stream(status, type, std::move(headers));
  }
  std::shared_ptr<WebSocket> upgrade(std::string_view protocol) override {
    count(101);
    return ForwardingExchange::upgrade(protocol);
  }
  std::shared_ptr<WebSocket> switch_protocols(Headers headers) override {
    count(101);
    return ForwardingExchange::switch_protocols(std::move(headers));
  }

 private:
  void count(int status) {
    metrics::Counter*& requests = series_.by_code[status];
    if (requests == nullptr) {
      metrics::Labels labels = series_.labels;
      labels["code"] = std::to_string(status);
      requests = &metrics::counter("apiserver_request_total", "Requests for resources.", labels);
    }
    requests->Increment();
    bus::Duration took = clock_.now() - began_;
    metrics::observe(*series_.duration, took);
    if (series_.by_scope != nullptr) metrics::observe(*series_.by_scope, took);
  }

  Series& series_;
  bus::Clock& clock_;
  bus::Instant began_;
};

std::shared_ptr<Exchange> Monitoring::measure(std::shared_ptr<Exchange> exchange,
                                              const ResourcePath& path, const std::string& verb) {
  std::string label = verb_label(exchange->request(), path, verb);
  const char* scope = scope_label(path, verb);
  Series& series = series_[{path.kind, path.subresource, label, scope}];
  if (series.duration == nullptr) {
    series.labels = {{"verb", label},
                     {"group", path.kind->group},
                     {"version", path.kind->version},
                     {"resource", path.kind->resource},
                     {"subresource", path.subresource}};
    series.duration = &metrics::durations("apiserver_request_duration_seconds",
                                          "Time until the answer begins.", series.labels);
    if (label != "WATCH" && label != "CONNECT") {
      metrics::Labels labels = series.labels;
      labels["scope"] = scope;
      series.by_scope =
          &metrics::durations("apiserver_request_sli_duration_seconds",
                              "Time until the answer begins, without watches and streams.", labels);
    }
  }
  return std::make_shared<Measured>(std::move(exchange), series, ports_.clock);
}

void Monitoring::answer(std::shared_ptr<Exchange> exchange) {
  constexpr size_t kMaxActor = 300;  // the server closes connections with very long subjects
  std::string actor = exchange->request().query_value("component");
  if (std::string node = exchange->request().query_value("node"); !node.empty())
    actor += ":" + node;
  if (actor.empty() || actor == "gateway")
    return exchange->respond(200, kPrometheusText, metrics::text());
  if (actor.size() > kMaxActor)
    return answer_error(*exchange, Error(Code::kBadRequest, "component or node is too long"));
  if (!actor.starts_with("ingress") && !actor.starts_with("kubelet"))
    return scrape(actor, std::move(exchange), /*hides_names=*/false);
  // Every user may read metrics, but some series have names from all namespaces.
  wire::RequestT check =
      kit::request_for(wire::Verb::Connect, {&schema::builtin_kind("", "pods"), "", ""});
  check.operations[0]->subresource = kept::kRequests;
  check.operations[0]->connect = std::make_unique<wire::ConnectT>();
  set_identity(exchange->request(), &check);
  client_.call(std::move(check),
               lifetime_.bind([this, actor, exchange](Result<kit::Answer> answer) {
                 scrape(actor, exchange, !answer || !kit::status_of(answer->outcome()));
               }));
}

void Monitoring::scrape(const std::string& actor, std::shared_ptr<Exchange> exchange,
                        bool hides_names) {
  constexpr std::chrono::seconds kPatience{5};
  auto scrape = scrapes_.emplace(scrapes_.end());
  // The server replies without a text if nobody has subscribed.
  auto finish = [this, scrape, actor, exchange, hides_names](std::string_view text) {
    if (text.empty()) {
      answer_error(*exchange,
                   Error(Code::kUnavailable, "the component \"" + actor + "\" doesn't answer"));
    } else {
      std::string shown;
      while (!text.empty()) {
        std::string_view line = take_until(&text, '\n');
        const bool has_names = line.starts_with("kubus_ingress_request") ||
                               line.starts_with("kubus_call_") ||
                               line.starts_with("kubus_standby_");
        if (!hides_names || !has_names) shown.append(line).append("\n");
      }
      exchange->respond(200, kPrometheusText, std::move(shown));
    }
    scrapes_.erase(scrape);
  };
  const bus::Subjects& subjects = client_.subjects();
  auto reply = bus::Subject::received(metrics::reply_subject(subjects, ports_.random.uuid()));
  auto on_reply = [this, scrape, finish](const bus::Message& m) {
    std::string text = metrics::scraped_text(m.payload.view());
    if (!is_of_standby(text)) return finish(text);
    scrape->timeout = ports_.clock.after(kPatienceForLeader, [finish, text] { finish(text); });
  };
  scrape->reply = ports_.bus.subscribe(bus::Pattern::given(reply.str()), std::move(on_reply));
  scrape->timeout = ports_.clock.after(kPatience, [finish] { finish(""); });
  ports_.bus.publish(metrics::subject_of(subjects, actor), metrics::scrape_request(), &reply);
}

}  // namespace kubus::gateway
