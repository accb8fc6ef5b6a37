#include "cli/streams/pod_streams.h"

#include <boost/json.hpp>

#include "cli/objects/bare_names.h"
#include "cli/objects/resources.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/common/net/bytestream/client.h"
#include "services/common/net/bytestream/tickets.h"
#include "services/common/net/remote/gateway_bus.h"
#include "services/history/kept/reads.h"

namespace kubus::cli {
namespace {

// Returns the label selector of an owner of Pods; "" if it has none, or an invalid one.
std::string selector_of(const Object& object) {
  boost::json::object selector =
      object_in(object_in(codec::to_value(object.kind(), object.bytes()), "spec"), "selector");
  if (!selector.contains("matchLabels") && !selector.contains("matchExpressions"))
    selector = boost::json::object{{"matchLabels", selector}};  // as in a Service
  auto parsed = selectors::LabelSelector::from_value(selector);
  return parsed ? parsed->str() : "";
}

int64_t created_at(const Object& pod) {
  return pod.as<core::v1::Pod>()->metadata()->creation_timestamp().value_or(0);
}

// Prefers running Pods, then newer ones.
const Object* best_of(const std::vector<Object>& pods) {
  const Object* best = nullptr;
  bool best_runs = false;
  for (const Object& p : pods) {
    bool runs = p.field("status.phase") == "Running";
    bool newer = best && created_at(p) > created_at(*best);
    if (best && (runs < best_runs || (runs == best_runs && !newer))) continue;
    best = &p;
    best_runs = runs;
  }
  return best;
}

}  // namespace

Result<PodName> pod_of(Session& session, const std::string& word, const std::string& ns,
                       Revision at) {
  size_t slash = word.find('/');
  const schema::KindInfo* pods = &schema::builtin_kind("", "pods");
  if (slash == std::string::npos) {
    auto key = pod_or_workload_called(session, word, ns, at);
    if (!key) return key.error();
    return pod_of(session, key->kind->singular + "/" + word, ns, at);
  }
  auto named = kind_named(word.substr(0, slash), session.kinds());
  if (!named) return named.error();
  const schema::KindInfo* kind = *named;
  std::string name = word.substr(slash + 1);
  if (kind == pods) return PodName{ns, name};
  auto owner = inquiry::read_objects(session, {kind, ns, {name}}, "", "", at);
  if (!owner) return owner.error();
  std::string selector = selector_of(owner->front());
  if (selector.empty()) return Error(Code::kBadRequest, word + " selects no Pods");
  auto page = inquiry::read_objects(session, {pods, ns, {}}, selector, "", at);
  if (!page) return page.error();
  const Object* best = best_of(*page);
  if (!best) return Error(Code::kNotFound, word + (at ? " had no Pods then" : " has no Pods"));
  return PodName{ns, std::string(best->name())};
}

wire::RequestT connect_request(const PodName& pod, const std::string& operation,
                               wire::ConnectT connect) {
  wire::RequestT request;
  auto op = std::make_unique<wire::OperationT>();
  op->verb = wire::Verb::Connect;
  op->resource = "pods";
  op->namespace_ = pod.ns;
  op->name = pod.name;
  op->subresource = operation;
  op->connect = std::make_unique<wire::ConnectT>(std::move(connect));
  request.operations.push_back(std::move(op));
  return request;
}

Result<stream::Ticket> ticket_for(Session& session, const PodName& pod,
                                  const std::string& operation, wire::ConnectT connect) {
  auto answer = session.call(connect_request(pod, operation, std::move(connect)));
  if (!answer) return answer.error();
  return stream::ticket_of(answer->outcome());
}

Result<stream::Ticket> ticket_for_log(Session& session, const PodName& pod, wire::ConnectT connect,
                                      int64_t at_ns) {
  if (at_ns == 0) return ticket_for(session, pod, "log", std::move(connect));
  return kept::log_ticket(session, pod.ns, pod.name, std::move(connect), at_ns);
}

std::unique_ptr<stream::StreamDialer> open_dialer(Session& session) {
  bus::Ports ports = session.host().ports();
  if (auto* gateway = dynamic_cast<remote::GatewayBus*>(&ports.bus)) return gateway->dialer();
  return std::make_unique<stream::StreamClient>(session.host().loop(), ports);
}

kept::Fetch fetch_for(Session& session) {
  return [&session,
          dialer = std::shared_ptr<stream::StreamDialer>()](const kept::Tickets& tickets) mutable {
    if (!dialer) dialer = open_dialer(session);
    std::optional<kept::Collector> collector;
    return session.await<kept::Texts>([&](auto done) {
      collector.emplace(session.host().ports().clock, *dialer, tickets, std::move(done));
    });
  };
}

}  // namespace kubus::cli
