#include "services/common/kinds/test_requests/test_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/node/containers/pod_options.h"

namespace kubus::test_requests {
namespace {

namespace json = boost::json;

constexpr size_t kMaxBytes = 253;  // of a host, a path and a text

using PathsByHost = std::map<std::string, std::vector<std::string>>;

// Whether the text can stand in a request's line or in its Host header.
bool is_word(std::string_view text) {
  return text.size() <= kMaxBytes &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~' && c != '#'; });
}

// Of a regular expression such as /api(/|$)(.*), only the literal start counts.
void add_path(const std::string& host, std::string_view path, PathsByHost* to) {
  path = path.substr(0, std::min(path.find_first_of("([{*+?|^$\\"), path.find(".*")));
  if (path.empty()) path = "/";
  if (path.starts_with('/') && is_word(path) && is_word(host)) (*to)[host].emplace_back(path);
}

PathsByHost paths_of_ingress(const json::value& spec) {
  PathsByHost out;
  for (const json::value& rule : array_in(spec, "rules")) {
    for (const json::value& path : array_in(object_in(rule, "http"), "paths"))
      add_path(string_in(rule, "host"), text_in(path, "path"), &out);
  }
  if (value_in(spec, "defaultBackend").is_null()) return out;
  for (const json::value& rule : array_in(spec, "rules"))
    add_path(string_in(rule, "host"), "/", &out);
  if (out.empty()) add_path("", "/", &out);
  return out;
}

PathsByHost paths_of_http_route(const json::value& spec) {
  std::vector<std::string> hosts;
  for (const json::value& host : array_in(spec, "hostnames")) {
    if (host.is_string()) hosts.emplace_back(host.get_string());
  }
  if (hosts.empty()) hosts.emplace_back();
  PathsByHost out;
  for (const std::string& host : hosts) {
    for (const json::value& rule : array_in(spec, "rules")) {
      if (array_in(rule, "matches").empty()) add_path(host, "/", &out);
      for (const json::value& match : array_in(rule, "matches"))
        add_path(host, text_in(object_in(match, "path"), "value"), &out);
    }
  }
  return out;
}

std::vector<Target> route_targets(const Object& route, const PathsByHost& served,
                                  const std::vector<Path>& named) {
  std::vector<Target> out;
  for (const auto& [host, prefixes] : served) {
    Target target{route.kind().resource, std::string(route.name()), host,
                  std::ranges::min(prefixes, {}, &std::string::size)};
    out.push_back(target);
    for (const Path& path : named) {
      auto covers = [&](const std::string& prefix) { return path.path.starts_with(prefix); };
      if ((!path.host.empty() && path.host != host) || std::ranges::none_of(prefixes, covers))
        continue;
      target.path = path.path;
      target.text = path.text;
      if (std::ranges::count(out, target) == 0) out.push_back(target);
    }
  }
  return out;
}

// MySQL and MariaDB block an address after 100 connections without a login (max_connect_errors).
// Clients outside the cluster may have the same address of the node.
bool is_mysql(const json::value& port) {
  constexpr int kPort = 3306;
  return std::ranges::any_of(std::array{"port", "targetPort", "name", "appProtocol"},
                             [&](const char* field) {
                               std::string_view text = text_in(port, field);
                               return number_in(port, field) == kPort || text.ends_with("mysql") ||
                                      text.ends_with("mariadb");
                             });
}

// Returns a baseline for each request of the next order.
std::vector<Baseline*> next_round(Plan& plan, std::map<const Baseline*, int>* ordered) {
  constexpr int kGets = 10, kGetsAtOnce = 2, kConnections = 3;
  std::vector<Baseline*> out;
  for (Baseline& baseline : plan.baselines) {
    int& so_far = (*ordered)[&baseline];
    if (so_far > 0 && baseline.answered == 0) continue;
    int goal = baseline.target.is_service() ? kConnections : std::min(so_far + kGetsAtOnce, kGets);
    for (; so_far < goal && out.size() < kMaxOrderSize; ++so_far) out.push_back(&baseline);
  }
  return out;
}

std::vector<Target> service_targets(const Object& service, const json::value& spec) {
  std::vector<Target> out;
  if (object_in(spec, "selector").empty() || text_in(spec, "type") == "ExternalName") return out;
  if (service.annotation(containers::kAllPorts) == "true")
    return out;  // its own ports mean nothing
  for (const json::value& port : array_in(spec, "ports")) {
    std::string_view protocol = text_in(port, "protocol");
    if (!protocol.empty() && protocol != "TCP") continue;
    if (is_mysql(port) && service.annotation(kAnnotation) != "on") continue;
    out.push_back({.resource = "services",
                   .name = std::string(service.name()),
                   .port = static_cast<int>(number_in(port, "port"))});
  }
  return out;
}

}  // namespace

void Baseline::count(const Reply& reply) {
  if (reply.kind != Reply::Kind::kUnknown) ++sent;
  if (reply.answered()) ++answered;
  if (reply.succeeded()) ++succeeded;
  if (reply.certificate == Reply::Certificate::kValid) ++certified;
}

std::vector<Target> targets_of(const Object& route_or_service, const std::vector<Path>& paths) {
  const Object& object = route_or_service;
  if (!object || object.annotation(kAnnotation) == "off") return {};
  json::value spec = codec::part_to_value(object.kind(), object.bytes(), "spec");
  std::string_view resource = object.kind().builtin_resource();
  if (resource == "services") return service_targets(object, spec);
  if (resource == "ingresses") return route_targets(object, paths_of_ingress(spec), paths);
  if (resource == "httproutes") return route_targets(object, paths_of_http_route(spec), paths);
  return {};
}

std::vector<const schema::KindInfo*> tested_kinds() {
  return {&schema::builtin_kind("networking.k8s.io", "ingresses"),
          &schema::builtin_kind("gateway.networking.k8s.io", "httproutes"),
          &schema::builtin_kind("", "services")};
}

Result<Plan> measure(const Order& order, const Sender& send,
                     const std::function<bool()>& has_time) {
  Plan plan{order.paths, {}};
  for (const Target& target : order.targets) plan.baselines.push_back({target});
  std::map<const Baseline*, int> ordered;
  while (has_time()) {
    std::vector<Baseline*> round = next_round(plan, &ordered);
    if (round.empty()) break;
    Order part{order.ns, {}, order.paths};
    for (const Baseline* baseline : round) part.targets.push_back(baseline->target);
    auto replies = send(part);
    if (!replies) return replies.error();
    KUBUS_CHECK(replies->size() == round.size());
    for (size_t i = 0; i < round.size(); ++i) round[i]->count((*replies)[i]);
  }
  std::erase_if(plan.baselines, [](const Baseline& baseline) { return baseline.sent == 0; });
  return plan;
}

std::string Right::refusal() const {
  if (subresource.empty())
    return "test requests need the right to list " + kind->resource + " in their namespace";
  return "named paths and texts of test requests need the right to create pods/portforward in "
         "their namespace";
}

std::vector<Right> rights_for(const Order& order) {
  std::vector<Right> out;
  for (const schema::KindInfo* kind : tested_kinds()) {
    if (std::ranges::count(order.targets, kind->resource, &Target::resource) > 0)
      out.push_back({kind});
  }
  // Whether an answer has a text reveals a part of its body.
  if (!order.paths.empty()) out.push_back({&schema::builtin_kind("", "pods"), "portforward"});
  return out;
}

Order order_of(std::string ns, const Plan& plan) {
  Order out{std::move(ns), {}, plan.paths};
  for (const Baseline& baseline : plan.baselines) out.targets.push_back(baseline.target);
  return out;
}

Status check(const std::vector<Path>& paths) {
  if (paths.size() > kMaxPaths)
    return Error(Code::kBadRequest, fmt::format("up to {} paths can be tested", kMaxPaths));
  for (const Path& p : paths) {
    if (std::max({p.host.size(), p.path.size(), p.text.size()}) > kMaxBytes) {
      return Error(
          Code::kBadRequest,
          fmt::format("a host, a path and a text can each have up to {} bytes", kMaxBytes));
    }
    if (!p.path.starts_with('/')) return Error(Code::kBadRequest, "a path must start with /");
    if (!is_word(p.host) || !is_word(p.path)) {
      return Error(Code::kBadRequest,
                   "a host or path can have only visible ASCII characters other than #; write "
                   "others as %XX");
    }
  }
  return {};
}

Status check(const Order& order) {
  if (order.ns.empty()) return Error(Code::kBadRequest, "test requests need a namespace");
  if (order.targets.size() > kMaxOrderSize)
    return Error(Code::kBadRequest,
                 fmt::format("an order can have up to {} targets", kMaxOrderSize));
  for (const Target& target : order.targets) {
    if (!target.is_service() && target.resource != "ingresses" && target.resource != "httproutes")
      return Error(Code::kBadRequest, "a target's resource is ingresses, httproutes or services");
  }
  return check(order.paths);
}

Status check(const Plan& plan) {
  if (plan.baselines.size() > kMaxBaselines)
    return Error(Code::kBadRequest, fmt::format("there can be up to {} baselines", kMaxBaselines));
  for (const Baseline& b : plan.baselines) {
    if (b.succeeded > b.answered || b.answered > b.sent)
      return Error(Code::kBadRequest, "a baseline needs succeeded <= answered <= sent");
  }
  return check(order_of("any", plan));
}

}  // namespace kubus::test_requests
