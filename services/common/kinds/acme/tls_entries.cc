#include "services/common/kinds/acme/tls_entries.h"

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::acme {

bool requests_certificates(const Object& object) {
  std::string_view kind = object.kind().builtin_name();
  return (kind == "Ingress" || kind == "Gateway") && object.annotation(kMark) == "true" &&
         !object.terminating();
}

std::vector<TlsEntry> tls_entries_of(const Object& object) {
  const boost::json::value spec = codec::part_to_value(object.kind(), object.bytes(), "spec");
  std::vector<TlsEntry> out;
  auto add = [&](const std::string& list, size_t place, std::string_view ns, std::string name) {
    out.push_back({list + "[" + std::to_string(place) + "]",
                   {&schema::builtin_kind("", "secrets"),
                    std::string(ns.empty() ? object.ns() : ns), std::move(name)}});
  };
  auto add_host = [&](std::string_view host) {
    if (!host.empty()) out.back().hosts.insert(to_lower(host));
  };
  bool has_rule_hosts = false;  // only one entry gets them, which keeps the work linear
  for (const auto& tls : array_in(spec, "tls")) {
    add("spec.tls", out.size(), "", string_in(tls, "secretName"));
    for (const auto& host : array_in(tls, "hosts")) add_host(host.as_string());
    if (!out.back().hosts.empty() || std::exchange(has_rule_hosts, true)) continue;
    for (const auto& rule : array_in(spec, "rules")) add_host(text_in(rule, "host"));
  }
  const auto& listeners = array_in(spec, "listeners");
  for (size_t i = 0; i < listeners.size(); ++i) {
    for (const auto& ref : array_in(object_in(listeners[i], "tls"), "certificateRefs")) {
      add("spec.listeners", i, text_in(ref, "namespace"), string_in(ref, "name"));
      add_host(text_in(listeners[i], "hostname"));
    }
  }
  return out;
}

}  // namespace kubus::acme
