#include "services/common/kinds/guests/limits.h"

#include <fmt/format.h>

#include <array>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/host/node/containers/docker_resolver.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/common/kinds/images/uses.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/policy/policy.h"

namespace kubus::guests {
namespace {

struct InputKinds {
  const schema::KindInfo *claims = &schema::builtin_kind("", "persistentvolumeclaims"),
                         *volumes = &schema::builtin_kind("", "persistentvolumes"),
                         *classes = &schema::builtin_kind("storage.k8s.io", "storageclasses"),
                         *policies = &schema::builtin_kind("networking.k8s.io", "networkpolicies");
};

bool needs_own_kubelet(std::string_view annotation) {
  constexpr std::array kOptions = {containers::kCarryLayers,    containers::kCarryVolumes,
                                   containers::kDescribeImages, containers::kDeviceVolumes,
                                   containers::kDockerResolver, containers::kFillFromImage,
                                   containers::kKeepCompleted,  containers::kKeepContainerFiles,
                                   containers::kNodeHostNames,  containers::kOwnHostNames,
                                   containers::kUserName};
  return is_among(kOptions, annotation) ||
         annotation.starts_with(containers::stop_annotation("")) ||
         annotation.starts_with(containers::restart_annotation(""));
}

Needs::Claim claim_in(const boost::json::value& spec, const storage::PodClaim& used) {
  for (const boost::json::value& volume : array_in(spec, "volumes")) {
    if (!used.ephemeral || text_in(volume, "name") != used.volume) continue;
    const boost::json::object& wanted =
        object_in(object_in(object_in(volume, "ephemeral"), "volumeClaimTemplate"), "spec");
    return {used.name, string_in(wanted, "storageClassName"), !wanted.contains("storageClassName")};
  }
  return {used.name};
}

// Any kubelet can mount a volume of the type `local` that was created by hand.
bool is_local(const Needs::Claim& used, const std::string& ns, const Cluster& cluster) {
  const InputKinds kinds;
  std::string class_name = used.storage_class;
  if (const Object claim = cluster.find({kinds.claims, ns, used.name})) {
    if (const Object volume = cluster.find({kinds.volumes, "", storage::volume_of(claim)}))
      return volume.annotation(storage::kProvisionedBy) == storage::kLocalProvisioner;
    class_name = storage::class_of_claim(claim).value_or("");
  } else if (used.gets_default_class) {
    class_name = storage::default_class_among(cluster.list(*kinds.classes, ""));
  }
  const Object storage_class = cluster.find({kinds.classes, "", class_name});
  return storage_class && storage::provisioner_of(storage_class) == storage::kLocalProvisioner;
}

bool is_selected(const Needs& pod, const Object& network_policy) {
  const auto rules = policy::read_policy(network_policy);
  return !rules || rules->pods.matches([&](std::string_view key) {
    for (const auto& [name, value] : pod.labels) {
      if (name == key) return std::optional<std::string_view>(value);
    }
    return std::optional<std::string_view>();
  });
}

}  // namespace

bool accepts_guests(const core::v1::PodSpec* spec) {
  return entry_with_key(get(spec, &core::v1::PodSpec::tolerations), kMark) != nullptr;
}

Needs Needs::of(const Object& pod) {
  Needs out;
  out.accepts_guests = guests::accepts_guests(pod.as<core::v1::Pod>()->spec());
  if (!out.accepts_guests) return out;  // the rest doesn't matter, and takes time
  out.has_own_network = pods::has_own_network(pod);
  out.ns = pod.ns();
  const boost::json::value spec = codec::part_to_value(pod.kind(), pod.bytes(), "spec");
  if (const auto images = pushed::fields_with_host(spec.as_object()); !images.empty())
    out.pushed_image = images.begin()->second;
  for (const auto* entry : Elements(pod.meta().annotations())) {
    if (out.annotation.empty() && needs_own_kubelet(text_of(entry->key())))
      out.annotation = text_of(entry->key());
  }
  for (const auto* entry : Elements(pod.meta().labels()))
    out.labels.emplace_back(text_of(entry->key()), text_of(entry->value()));
  for (const storage::PodClaim& used : storage::claims_of(pod))
    out.claims.push_back(claim_in(spec, used));
  return out;
}

std::vector<const schema::KindInfo*> Cluster::kinds() {
  const InputKinds all;
  return {all.claims, all.volumes, all.classes, all.policies};
}

Cluster Cluster::in_caches(
    const std::function<const storage::Objects&(const schema::KindInfo&)>& cache_of) {
  auto find_one = [cache_of](const ObjectKey& key) {
    return value_or_empty(cache_of(*key.kind), std::pair(key.ns, key.name));
  };
  auto list_all = [cache_of](const schema::KindInfo& of, const std::string& ns) {
    const storage::Objects& all = cache_of(of);
    std::vector<Object> out;
    for (auto at = all.lower_bound({ns, ""}); at != all.end() && at->first.first == ns; ++at)
      out.push_back(at->second);
    return out;
  };
  return {find_one, list_all};
}

std::string Obstacle::text() const {
  // By type.
  constexpr std::array kAbilities = {"run a Pod without a toleration with the key",
                                     "run the pushed image", "act on the annotation",
                                     "mount the local claim", "enforce the NetworkPolicy"};
  return fmt::format("{}{} {}", kCannot, kAbilities.at(static_cast<size_t>(type)), name);
}

std::optional<Obstacle> obstacle_of(const Needs& pod, const Cluster& cluster) {
  using enum Obstacle::Type;
  if (!pod.accepts_guests) return Obstacle{kNoToleration, std::string(kMark)};
  if (!pod.pushed_image.empty()) return Obstacle{kPushedImage, pod.pushed_image};
  if (!pod.annotation.empty()) return Obstacle{kAnnotation, pod.annotation};
  for (const Needs::Claim& claim : pod.claims) {
    if (is_local(claim, pod.ns, cluster)) return Obstacle{kLocalClaim, claim.name};
  }
  if (!pod.has_own_network) return std::nullopt;  // no node applies policies to such a Pod
  for (const Object& one : cluster.list(*InputKinds().policies, pod.ns)) {
    if (is_selected(pod, one)) return Obstacle{kPolicy, std::string(one.name())};
  }
  return std::nullopt;
}

}  // namespace kubus::guests
