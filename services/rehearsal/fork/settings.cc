#include "services/rehearsal/fork/settings.h"

#include <algorithm>
#include <map>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/pki/pki.h"

namespace kubus::rehearsal {
namespace {

namespace json = boost::json;

json::value value_in_snapshot(const Snapshot& snapshot, const char* group, const char* resource,
                              const std::string& ns, const std::string& name) {
  Object object = snapshot.find({&schema::builtin_kind(group, resource), ns, name});
  return object ? codec::to_value(object.kind(), object.bytes()) : json::value();
}

const json::value& first_in(JsonFields from, std::string_view key) {
  static const json::value kNull;
  const json::array& list = array_in(from, key);
  return list.empty() ? kNull : list.front();
}

// The range of Pods matters only for new Nodes, but it must have the families of Services.
store::Ranges ranges_of(const Snapshot& snapshot) {
  store::Ranges out;
  json::value chosen = value_in_snapshot(snapshot, "kubus.io", "clustersettings", "", "cluster");
  std::string ports = string_in(object_in(chosen, "spec"), "serviceNodePortRange");
  if (!ports.empty()) out.node_ports = ports;
  // Beside members of an earlier release no object shows the range, so the fork refuses no port.
  if (chosen.is_null()) out.node_ports = "1-65535";
  json::value range =
      value_in_snapshot(snapshot, "networking.k8s.io", "servicecidrs", "", "kubernetes");
  const json::array& cidrs = array_in(object_in(range, "spec"), "cidrs");
  if (!cidrs.empty()) out.service_cidr = cidrs[0].as_string().c_str();
  if (cidrs.size() > 1) {
    out.service_cidr.append(",").append(cidrs[1].as_string());
    out.pod_cidr += ",fd00:10:244::/56";
  }
  return out;
}

// Returns the time for which most Pods tolerate an unreachable node.
std::optional<int64_t> usual_toleration(const Snapshot& snapshot) {
  std::map<int64_t, size_t> counts;
  for (const Object& pod : snapshot.objects(schema::builtin_kind("", "pods"))) {
    // The store adds its default to both taints, with the same time; users rarely write both.
    std::optional<int64_t> unreachable, not_ready;
    for (const auto* t :
         Elements(get(pod.as<core::v1::Pod>()->spec(), &core::v1::PodSpec::tolerations))) {
      if (!t->toleration_seconds()) continue;
      if (text_of(t->key()) == "node.kubernetes.io/unreachable")
        unreachable = *t->toleration_seconds();
      if (text_of(t->key()) == "node.kubernetes.io/not-ready") not_ready = *t->toleration_seconds();
    }
    if (unreachable && unreachable == not_ready) ++counts[*unreachable];
  }
  auto most = std::ranges::max_element(counts, {}, [](const auto& entry) { return entry.second; });
  return most == counts.end() ? std::nullopt : std::optional(most->first);
}

}  // namespace

store::StoreOptions store_options_of(const Snapshot& snapshot) {
  store::StoreOptions out;
  out.ranges = ranges_of(snapshot);
  json::value authority =
      value_in_snapshot(snapshot, "", "configmaps", "kube-system", "kube-root-ca.crt");
  out.cluster_ca = text_in(object_in(authority, "data"), "ca.crt");
  static const Result<std::string> kTokenKey = pki::derive_key("rehearsal", "tokens");
  if (kTokenKey) out.token_key = *kTokenKey;
  json::value api = value_in_snapshot(snapshot, "", "services", "default", "kubernetes");
  out.api_port = static_cast<int>(
      number_in(first_in(object_in(api, "spec"), "ports"), "targetPort", out.api_port));
  out.pod_eviction_seconds = usual_toleration(snapshot).value_or(out.pod_eviction_seconds);
  return out;
}

std::string holder_of(const Snapshot& snapshot, const std::string& lease) {
  json::value found =
      value_in_snapshot(snapshot, "coordination.k8s.io", "leases", "kube-system", lease);
  std::string holder = string_in(object_in(found, "spec"), "holderIdentity");
  return holder.empty() ? "rehearsal" : holder;
}

}  // namespace kubus::rehearsal
