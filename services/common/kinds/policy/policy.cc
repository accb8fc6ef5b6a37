#include "services/common/kinds/policy/policy.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/secrets/sha256.h"

namespace kubus::policy {
namespace {

namespace json = boost::json;
using selectors::LabelSelector;

constexpr uint16_t kMaxPort = 65535;

uint16_t port_number(const json::value& v) {
  const int64_t* n = v.if_int64();
  return n ? static_cast<uint16_t>(std::clamp<int64_t>(*n, 0, kMaxPort)) : 0;
}

Port read_port(const json::value& v) {
  Port out{.protocol = string_in(v, "protocol"), .name = string_in(v, "port")};
  if (out.protocol.empty()) out.protocol = "TCP";
  out.first = port_number(value_in(v, "port"));
  out.last = std::max(out.first, port_number(value_in(v, "endPort")));
  return out;
}

// Adds a peer of the rule.
Status read_peer(const json::value& v, Rule* rule) {
  const json::value &block = value_in(v, "ipBlock"), &pods = value_in(v, "podSelector"),
                    &namespaces = value_in(v, "namespaceSelector");
  if (block.is_object()) {
    auto whole = ip::parse_range(string_in(block, "cidr"));
    if (!whole) return {};
    std::vector<ip::Range> except;
    for (const json::value& part : array_in(block, "except")) {
      if (auto range = ip::parse_range(std::string_view(part.as_string())))
        except.push_back(*range);
    }
    for (const ip::Range& r : ip::without(*whole, std::move(except))) rule->blocks.push_back(r);
    return {};
  }
  PodSet set;
  if (pods.is_object()) {
    auto selector = LabelSelector::from_value(pods);
    if (!selector) return selector.error();
    set.pods = *std::move(selector);
  }
  if (namespaces.is_object()) {
    auto selector = LabelSelector::from_value(namespaces);
    if (!selector) return selector.error();
    set.namespaces = *std::move(selector);
  }
  rule->pods.push_back(std::move(set));
  return {};
}

Result<Rule> read_rule(const json::value& v, const char* peers) {
  Rule rule;
  for (const json::value& port : array_in(v, "ports")) rule.ports.push_back(read_port(port));
  rule.anyone = array_in(v, peers).empty();
  for (const json::value& peer : array_in(v, peers)) {
    if (Status s = read_peer(peer, &rule); !s) return s.error();
  }
  return rule;
}

}  // namespace

void add_egress(Rule rule, std::vector<Rule>* out) {
  Rule named;
  for (const Port& port : rule.ports) {
    if (port.name.empty()) continue;
    std::vector<PodSet> pods = rule.pods;
    if (rule.anyone) pods = {PodSet{.pods = {}, .namespaces = LabelSelector()}};
    for (PodSet& set : pods) {
      set.port = port.name;
      set.protocol = port.protocol;
      named.pods.push_back(std::move(set));
    }
  }
  bool all = rule.ports.empty();
  std::erase_if(rule.ports, [](const Port& port) { return !port.name.empty(); });
  if (all || !rule.ports.empty()) out->push_back(std::move(rule));
  if (!named.pods.empty()) out->push_back(std::move(named));
}

std::string PodSet::text() const {
  std::string out = port.empty() ? "" : "port " + port + "/" + protocol + " of ";
  out += pods.everything() ? "pods" : "pods " + pods.str();
  if (!namespaces) return out;
  return out + " in " +
         (namespaces->everything() ? "all namespaces" : "namespaces " + namespaces->str());
}

std::string PodSet::name() const {
  return name_of(text());
}

std::string part_name(const std::string& name, size_t part) {
  return part == 0 ? name : name + "-" + std::to_string(part);
}

std::string name_of(std::string_view text) {
  constexpr size_t kDigits = 20;
  return to_hex(secrets::sha256(as_bytes(text))).substr(0, kDigits);
}

Result<Policy> read_policy(const Object& policy) {
  json::value whole = codec::to_value(policy.kind(), policy.bytes());
  const json::value& spec = value_in(whole, "spec");
  const json::array &types = array_in(spec, "policyTypes"), &ingress = array_in(spec, "ingress"),
                    &egress = array_in(spec, "egress");
  auto restricts = [&](std::string_view type, bool otherwise) {
    return types.empty() ? otherwise
                         : std::any_of(types.begin(), types.end(),
                                       [&](const json::value& t) { return t.as_string() == type; });
  };
  Policy out;
  out.of_compose = policy.label("kubus.io/compose-project").has_value();
  const json::value& pods = value_in(spec, "podSelector");
  auto selector = LabelSelector::from_value(pods.is_null() ? json::object() : pods);
  if (!selector) return selector.error();
  out.pods = *std::move(selector);
  if (restricts("Ingress", true)) {
    out.ingress.emplace();
    for (const json::value& v : ingress) {
      auto rule = read_rule(v, "from");
      if (!rule) return rule.error();
      out.ingress->push_back(*std::move(rule));
    }
  }
  if (restricts("Egress", !egress.empty())) {
    out.egress.emplace();
    for (const json::value& v : egress) {
      auto rule = read_rule(v, "to");
      if (!rule) return rule.error();
      add_egress(*std::move(rule), &*out.egress);
    }
  }
  return out;
}

bool matches(const LabelSelector& selector, const Object& object) {
  return selector.matches([&](std::string_view key) { return object.label(key); });
}

}  // namespace kubus::policy
