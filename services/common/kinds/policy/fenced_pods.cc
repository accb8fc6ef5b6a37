#include "services/common/kinds/policy/fenced_pods.h"

#include "schemas/addresses/v1/addresses_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"

namespace kubus::policy {
namespace {

// A Pod can have a set of each kind.
constexpr std::string_view kFencedPrefix = "fenced-", kUnreachablePrefix = "unreachable-";
constexpr std::string_view kFencedNode = "kubus.io/fenced-node",
                           kFencedStandby = "kubus.io/fenced-standby";

}  // namespace

boost::json::object new_fenced_set(const Object& pod, std::string_view standby,
                                   const boost::json::array& addresses) {
  const std::string node = pod.field("spec.nodeName").value_or("");
  boost::json::object out;
  boost::json::object& meta = make_object(out, "metadata");
  meta["name"] =
      std::string(standby.empty() ? kUnreachablePrefix : kFencedPrefix).append(pod.uid());
  make_object(meta, "annotations")[kFencedNode] = node;
  make_object(meta, "annotations")[kFencedStandby] = standby;
  make_object(out, "spec")["of"] = (standby.empty() ? "the unreachable pod " : "the old pod ") +
                                   namespaced_name(pod) + " on " + node;
  make_object(out, "spec")["addresses"] = addresses;
  return out;
}

std::optional<FencedPod> read_fenced_set(const Object& set) {
  if (!set || set.ns() != kFencedNamespace) return std::nullopt;
  const auto prefix = set.name().starts_with(kFencedPrefix) ? kFencedPrefix : kUnreachablePrefix;
  if (!set.name().starts_with(prefix)) return std::nullopt;
  const auto* spec = set.as<addresses::v1::AddressSet>()->spec();
  if (spec == nullptr) return std::nullopt;
  FencedPod out{.uid = std::string(set.name().substr(prefix.size())),
                .node = std::string(set.annotation(kFencedNode).value_or("")),
                .standby = std::string(set.annotation(kFencedStandby).value_or("")),
                .is_of_operator = prefix == kUnreachablePrefix,
                .addresses = {}};
  for (const std::string& text : strings_of(spec->addresses())) {
    if (const auto address = ip::parse_address(text)) out.addresses.push_back(*address);
  }
  return out;
}

}  // namespace kubus::policy
