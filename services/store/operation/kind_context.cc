#include "services/store/operation/kind_context.h"

#include "services/store/operation/kind_form.h"

namespace kubus::store {

KindContext::KindContext(const Scope& s, const schema::KindInfo& kind, std::string_view ns,
                         std::string_view name, Numbers numbers)
    : Context{kind,
              ns,
              name,
              s.tx->time_ns() / kSecond,
              s.caller.actor,
              *this,
              s.env.allocator,
              numbers == kSameNumbers && s.same_numbers ? *s.same_numbers : s.env.ports.random,
              s.env.ports.kinds,
              s.env.cluster_ca,
              s.caller.identity,
              s.env.cluster_ca_key,
              s.env.cloud_provider,
              s.env.pod_eviction_seconds,
              form_of(s, kind).behaviour()},
      scope_(s) {}

std::optional<Object> KindContext::get(const ObjectKey& key) const {
  bool possible = key.kind != nullptr && !key.name.empty() && key.name.size() <= kMaxName &&
                  key.ns.size() <= kMaxNs;
  return possible ? scope_.env.lookups.get(scope_.view(), key) : std::nullopt;
}

std::vector<Object> KindContext::all(const schema::KindInfo& kind) const {
  return scope_.env.lookups.all(scope_.view(), kind);
}

std::vector<Object> KindContext::in(const schema::KindInfo& kind, std::string_view ns) const {
  return scope_.env.lookups.in(scope_.view(), kind, ns);
}

}  // namespace kubus::store
