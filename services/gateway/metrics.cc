#include "services/gateway/metrics.h"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdio>
#include <set>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/api/items.h"
#include "services/gateway/api/requests.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

constexpr int64_t kMillis = 1000;

json::object usage_json(int64_t cpu_milli, int64_t memory_bytes) {
  constexpr int64_t kKibi = 1024;
  return {{"cpu", std::to_string(cpu_milli) + "m"},
          {"memory", std::to_string(memory_bytes / kKibi) + "Ki"}};
}

// As Go writes durations of less than a minute: "10.25s".
std::string window_text(int64_t ms) {
  char text[32];
  std::snprintf(text, sizeof text, "%.3f", static_cast<double>(ms) / kMillis);
  std::string out = text;
  out.erase(out.find_last_not_of('0') + 1);
  if (out.back() == '.') out.pop_back();
  return out + "s";
}

json::object begin_metrics(const Object& measured, const usage::NodeUsage& node,
                           int64_t window_ms) {
  std::string time = codec::format_time(node.at_ms / kMillis);
  json::object meta{{"name", measured.name()}, {"creationTimestamp", time}}, labels;
  if (!measured.ns().empty()) meta["namespace"] = measured.ns();
  if (const auto* list = measured.meta().labels()) {
    for (const auto* label : *list) labels[text_of(label->key())] = text_of(label->value());
  }
  if (!labels.empty()) meta["labels"] = std::move(labels);
  return {{"metadata", std::move(meta)}, {"timestamp", time}, {"window", window_text(window_ms)}};
}

// What a kubelet measured of one Pod, or of its node if `pod` is null.
struct Measured {
  const usage::NodeUsage* node = nullptr;
  const usage::PodUsage* pod = nullptr;
};

// Returns nullopt for a Pod with containers that have been measured only once.
std::optional<json::object> metrics_of(const Object& object, const Measured& m) {
  json::object out = begin_metrics(object, *m.node, m.pod ? m.pod->window_ms : m.node->window_ms);
  if (m.pod == nullptr) {
    out["usage"] = usage_json(m.node->cpu_milli, m.node->memory_bytes);
    return out;
  }
  json::array containers;
  for (const usage::ContainerUsage& c : m.pod->containers) {
    if (!c.cpu_milli) return std::nullopt;
    containers.push_back(
        json::object{{"name", c.name}, {"usage", usage_json(*c.cpu_milli, c.memory_bytes)}});
  }
  out["containers"] = std::move(containers);
  return out;
}

// By namespace and name.
using AllMeasured = std::map<std::pair<std::string_view, std::string_view>, Measured>;

AllMeasured index_usage(const std::vector<usage::NodeUsage>& usage, bool of_nodes) {
  AllMeasured out;
  for (const usage::NodeUsage& n : usage) {
    if (of_nodes) out[{"", n.node}] = {&n, nullptr};
    for (size_t i = 0; !of_nodes && i < n.pods.size(); ++i)
      out[{n.pods[i].ns, n.pods[i].name}] = {&n, &n.pods[i]};
  }
  return out;
}

}  // namespace

struct Metrics::Query {
  std::shared_ptr<Exchange> exchange;
  ResourcePath path;
  Format format;
  std::function<void()> on_failure;
  wire::RequestT request;       // for the next page
  std::vector<Object> objects;  // the Pods or Nodes
  Revision revision;

  void fail(const Error& error) const {
    on_failure();
    answer_error(*exchange, error, path);
  }
};

void Metrics::answer(std::shared_ptr<Exchange> exchange, const ResourcePath& path,
                     const Format& format, std::function<void()> on_failure) {
  auto query = std::make_shared<Query>(
      Query{std::move(exchange), path, format, std::move(on_failure), {}, {}, {}});
  bool list = path.name.empty();
  auto request = translate(query->exchange->request(), path, list ? "list" : "get", ports_.kinds);
  if (!request) return query->fail(request.error());
  request->operations[0]->limit = 0;  // metrics come whole: the next page would be of another time
  query->request = *std::move(request);
  request_page(std::move(query));
}

void Metrics::request_page(std::shared_ptr<Query> query) {
  client_.call(query->request, lifetime_.bind([this, query](const Result<kit::Answer>& answer) {
    on_page(query, answer);
  }));
}

void Metrics::on_page(std::shared_ptr<Query> query, const Result<kit::Answer>& answer) {
  Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
  if (!status) return query->fail(status.error());
  const wire::Outcome& outcome = answer->outcome();
  const schema::KindInfo& measured = schema::builtin_kind("", query->path.kind->resource);
  query->revision = Revision(outcome.revision());
  if (const auto* bytes = outcome.object()) {
    if (auto o = Object::from(measured, answer->payload().part({bytes->data(), bytes->size()})))
      query->objects.push_back(*std::move(o));
  }
  for (Object& o : items_in(*answer, measured)) query->objects.push_back(std::move(o));
  std::string& token = query->request.operations[0]->continue_token;
  token = outcome.continue_token() ? outcome.continue_token()->str() : "";
  if (!token.empty()) return request_page(std::move(query));
  measure(std::move(query));
}

void Metrics::measure(std::shared_ptr<Query> query) {
  std::set<std::string> nodes;
  for (const Object& o : query->objects) {
    std::string node = o.kind().builtin_resource() == "nodes"
                           ? std::string(o.name())
                           : o.field("spec.nodeName").value_or("");
    if (!node.empty()) nodes.insert(std::move(node));
  }
  usage_.read(
      {nodes.begin(), nodes.end()},
      [this, query](const std::vector<usage::NodeUsage>& usage) { respond(*query, usage); });
}

void Metrics::respond(const Query& query, const std::vector<usage::NodeUsage>& usage) const {
  const schema::KindInfo& kind = *query.path.kind;
  AllMeasured measured = index_usage(usage, !kind.namespaced);
  std::vector<Object> out;
  for (const Object& o : query.objects) {
    auto found = measured.find({o.ns(), o.name()});
    auto metrics = found == measured.end() ? std::nullopt : metrics_of(o, found->second);
    if (!metrics) continue;
    auto bytes = codec::from_value(kind, json::value(*std::move(metrics)), nullptr);
    if (!bytes) return query.fail(bytes.error());
    out.push_back(Object::trusted(kind, Payload(*std::move(bytes))));
  }
  int64_t now = ports_.clock.wall_seconds();
  if (query.path.name.empty()) {
    ListMeta meta{query.revision, "", {}};
    return answer_json(*query.exchange, 200, write_list(out, meta, query.format, now));
  }
  if (!out.empty())
    return answer_json(*query.exchange, 200, write_object(out[0], query.format, now));
  query.fail(Error(Code::kNotFound, kind.qualified_resource() + " \"" + query.path.name +
                                        "\" not found: there is no measurement yet"));
}

}  // namespace kubus::gateway
