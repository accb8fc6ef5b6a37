#include "tests/incidents/traffic.h"

#include <fmt/format.h>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/selectors/selectors.h"

namespace kubus::incidents {
namespace {

constexpr const char* kRefused = "connect: connection refused";

ObjectKey core_key(const char* resource, const std::string& ns, const std::string& name) {
  return {&schema::builtin_kind("", resource), ns, name};
}

bool selects(Stage& stage, const json::value& selector, const ObjectKey& key) {
  std::vector<Object> all = stage.all(*key.kind);
  auto object = std::ranges::find(all, key, &Object::key);
  return object != all.end() &&
         must(selectors::LabelSelector::from_value(selector)).matches([&](auto label) {
           return object->label(label);
         });
}

// An empty list of peers or ports admits all.
bool admits(const json::array& list, const std::function<bool(const json::value&)>& fits) {
  return list.empty() || std::ranges::any_of(list, fits);
}

bool policies_allow(Stage& stage, bool ingress, const Process& own, const Process& other,
                    const std::string& port) {
  auto is_port = [&](const json::value& entry) { return plain(entry.at("port")) == port; };
  auto is_other = [&](const json::value& peer) {
    const auto &pods = value_in(peer, "podSelector"), &spaces = value_in(peer, "namespaceSelector");
    return (spaces.is_null() ? own.ns == other.ns && !pods.is_null()
                             : selects(stage, spaces, core_key("namespaces", "", other.ns))) &&
           (pods.is_null() || selects(stage, pods, core_key("pods", other.ns, other.pod)));
  };
  bool isolated = false;
  for (const Object& policy :
       stage.all(schema::builtin_kind("networking.k8s.io", "networkpolicies"))) {
    json::value spec = value_in(stage.find(policy.key()), "spec");
    json::value type = ingress ? "Ingress" : "Egress";
    if (policy.ns() != own.ns || std::ranges::count(array_in(spec, "policyTypes"), type) == 0 ||
        !selects(stage, object_in(spec, "podSelector"), core_key("pods", own.ns, own.pod)))
      continue;
    isolated = true;
    for (const json::value& rule : array_in(spec, ingress ? "ingress" : "egress")) {
      if (admits(array_in(rule, "ports"), is_port) &&
          admits(array_in(rule, ingress ? "from" : "to"), is_other))
        return true;
    }
  }
  return !isolated;
}

struct Request {
  Stage& stage;
  const Process& from;
  std::string password, port = {}, dialed = {};
  calls::Peer peer = {};
  calls::Tally tally = {};  // of the last try

  std::string answer(std::string error, uint64_t calls::Tally::*kind = &calls::Tally::errors) {
    const auto ms = parse_integer<uint64_t>(stage.facts.get(peer.name + "-delay")).value_or(4);
    tally = {.accepted = 1,
             .answers = 1,
             .latency_sum_us = ms * 1000,
             .protocol = calls::Protocol::kTls};
    ++tally.latencies[requests::bucket_of(ms)];
    if (!stage.facts.get(peer.name + "-tls").empty()) return error;
    tally.protocol = calls::Protocol::kHttp1;
    if (!error.empty()) tally.*kind = 1;
    return error;
  }

  std::string dial_error(const std::string& error) {
    tally = {};
    (error == kRefused ? tally.refused : tally.unanswered) = 1;
    return fmt::format("dial tcp {}:{}: {}", dialed, port, error);
  }

  std::string to_outside(const std::string& state) {
    if (!policies_allow(stage, false, from, {}, port)) return dial_error("i/o timeout");
    if (state.starts_with("connect:") || state == "i/o timeout") return dial_error(state);
    return answer(state == "up" ? "" : state);
  }

  std::string to_endpoint(const std::string& address, const std::string& target) {
    if (std::string state = stage.facts.get(address); !state.empty()) return to_outside(state);
    for (const auto& machine : stage.machines()) {
      auto server = machine->listener(address, target);
      if (!server) continue;
      if (!machine->fact("network").empty() ||
          !policies_allow(stage, true, *server, from, target) ||
          !policies_allow(stage, false, from, *server, target))
        return dial_error("i/o timeout");
      if (server->password != password) return answer("401 Unauthorized", &calls::Tally::denied);
      return answer(server->status == 200 && !server->relays_error ? ""
                                                                   : "503 Service Unavailable");
    }
    return dial_error(kRefused);
  }

  // A client tries again, so one endpoint that answers is enough.
  std::string to_host(const std::string& host) {
    dialed = "203.0.113.7";
    peer = {calls::PeerType::kAddress, dialed, parse_integer<uint16_t>(port).value_or(0)};
    if (std::string state = stage.facts.get(host); !state.empty()) return to_outside(state);
    std::vector<std::string> labels = split(host, '.');
    std::string ns = labels.size() > 1 ? labels[1] : from.ns;
    json::value spec = value_in(stage.find(core_key("services", ns, labels[0])), "spec");
    if (spec.is_null()) {
      peer = {calls::PeerType::kDns};
      return answer(fmt::format("dial tcp: lookup {}: no such host", host));
    }
    if (text_in(spec, "type") == "ExternalName") return to_host(string_in(spec, "externalName"));
    peer.name = dialed = text_in(spec, "clusterIP");
    if (ns == from.ns) peer = {calls::PeerType::kService, labels[0], peer.port};
    if (plain(spec.at_pointer("/ports/0/port")) != port) return dial_error("i/o timeout");
    std::string error = dial_error(kRefused);
    json::value endpoints = stage.find(core_key("endpoints", ns, labels[0]));
    for (const json::value& subset : array_in(endpoints, "subsets")) {
      for (const json::value& address : array_in(subset, "addresses")) {
        if (error.empty() || array_in(subset, "ports").empty()) break;
        error = to_endpoint(string_in(address, "ip"), plain(subset.at_pointer("/ports/0/port")));
      }
    }
    return error;
  }

  // Adds the call to the metrics, with the packets and background errors that the program doesn't
  // see.
  void count() {
    const json::value pod = stage.find(core_key("pods", from.ns, from.pod));
    const json::object& labels = object_in(object_in(pod, "metadata"), "labels");
    const std::string app = string_in(labels, "app");
    if (!labels.contains("pod-template-hash")) return;
    const int64_t start = stage.now_seconds() / 2 * 2;
    auto& rows = stage.calls.try_emplace({start, from.ns}, calls::Figures{from.ns, "", start, 2})
                     .first->second.rows;
    auto add = [&](const calls::Peer& to, const calls::Tally& more) {
      rows[{"deployment/" + app, from.pod, to}] += more;
    };
    for (const std::string& end : {app, peer.name})
      tally.retransmissions += parse_integer<uint64_t>(stage.facts.get(end + "-loss")).value_or(0);
    if (tally.retransmissions > 0 && from.age % 3 == 0) tally.abandoned = 1;
    add(peer, tally);
    if (!stage.noise) return;
    if (tally.answers > 0 && (*stage.noise)() % 20 == 0) add(peer, {.answers = 1, .errors = 1});
    if (from.age % 5 == 0) add({calls::PeerType::kAddress, "198.51.100.9", 4317}, {.refused = 1});
  }
};

}  // namespace

std::string send_request(Stage& stage, const Process& from, const std::string& url,
                         const std::string& password) {
  static const RE2 kUrl(R"((?:\w+://)?([\w.-]+):?(\d*)(?:/.*)?)");
  Request request{stage, from, password};
  std::string host;
  if (!RE2::FullMatch(url, kUrl, &host, &request.port)) return "invalid URL";
  if (request.port.empty()) request.port = "80";
  std::string error = request.to_host(host);
  request.count();
  return error;
}

}  // namespace kubus::incidents
