#include "agents/ingress/routing/protections.h"

#include <algorithm>

#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/nginx/annotations.h"

namespace kubus::ingress {
namespace {

std::string unenforced(std::string_view field) {
  return std::string(field) +
         " asks for a protection that can't be enforced, so Kubus refuses the requests";
}

// Annotations that protect an Ingress have no such effect on other kinds.
bool is_protecting_annotation(std::string_view key, std::string_view value) {
  if (key.ends_with("/load-balancer-source-ranges")) return !value.empty();
  nginx::Annotations a = nginx::read_annotations({{key, value}}, "");
  return a.closed || a.has_guards();
}

// The options belong to other controllers, so only their names show what they mean.
bool is_protecting_option(std::string_view key, const boost::json::value& value) {
  constexpr std::string_view kWords[] = {"auth", "client", "mtls", "mutual", "verify"};
  std::string name = to_lower(key.substr(key.find('/') + 1));
  bool has_word =
      std::ranges::any_of(kWords, [&](auto word) { return name.find(word) != name.npos; });
  return value == "MUTUAL" || (has_word && value != "false" && value != "off" && value != "none");
}

// An object that 0.3.0 stored under a definition lacks the newer typed fields if one is malformed.
bool hides_client_validation(const Object& gateway, const boost::json::value& spec, size_t place) {
  const auto* typed = gateway.as<gateway::v1::Gateway>()->spec();
  if (!typed->tls() && !value_in(object_in(spec, "tls"), "frontend").is_null()) return true;
  const boost::json::object& tls = object_in(array_in(spec, "listeners")[place], "tls");
  const Elements listeners(typed->listeners());
  return !value_in(tls, "frontendValidation").is_null() && place < listeners.size() &&
         !get(listeners[place]->tls(), &gateway::v1::ListenerTLS::frontend_validation);
}

std::string unenforced_in_tls(const boost::json::value& listener) {
  for (const auto& option : object_in(object_in(listener, "tls"), "options")) {
    if (is_protecting_option(option.key(), option.value()))
      return unenforced("the TLS option " + std::string(option.key()));
  }
  return "";
}

}  // namespace

std::string unenforced_in_annotations(const Object& object) {
  for (const auto* a : Elements(object.meta().annotations())) {
    if (is_protecting_annotation(text_of(a->key()), text_of(a->value())))
      return unenforced("the annotation " + string_of(a->key()));
  }
  return "";
}

std::vector<std::string> unenforced_in_listeners(const Object& gateway) {
  const boost::json::value spec = codec::part_to_value(gateway.kind(), gateway.bytes(), "spec");
  std::string for_all = unenforced_in_annotations(gateway);
  const boost::json::object& annotations =
      object_in(object_in(spec, "infrastructure"), "annotations");
  for (const auto& a : annotations) {
    if (is_protecting_annotation(a.key(), text_in(annotations, a.key())))
      for_all = unenforced("the annotation " + std::string(a.key()));
  }
  std::vector<std::string> out;
  for (const boost::json::value& listener : array_in(spec, "listeners")) {
    bool reads_tls = for_all.empty() && text_in(listener, "protocol") == "HTTPS";
    out.push_back(reads_tls ? unenforced_in_tls(listener) : for_all);
    if (reads_tls && hides_client_validation(gateway, spec, out.size() - 1))
      out.back() = unenforced("a malformed TLS setting");
  }
  return out;
}

}  // namespace kubus::ingress
