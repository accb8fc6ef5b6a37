// What the owner of a machine chooses for its Node: labels, taints and reserved resources, as texts
// of items that are separated by commas. Errors are kBadRequest, and continue the name of an
// option. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::nodes {

constexpr int kUsualMaxPods = 110, kHighestMaxPods = 10'000;

// Annotations of a Node, with the labels that its kubelet has set, the taints that the kubelet
// requests, and those of them that were added.
constexpr const char* kSetLabels = "kubus.io/set-labels";
constexpr const char* kRequestedTaints = "kubus.io/requested-taints";
constexpr const char* kAddedTaints = "kubus.io/added-taints";
// The kubelet's option of that name, for plans. It is missing if the option is empty.
constexpr const char* kAllowedSysctls = "kubus.io/allowed-unsafe-sysctls";

// Whether only the control plane and administrators may set the label on a Node.
bool is_reserved_label(std::string_view key);

using Labels = std::map<std::string, std::string>;
// Parses "KEY=VALUE,…". Rejects reserved labels, and those that the kubelet derives from the
// machine.
Result<Labels> parse_labels(std::string_view text);
std::string labels_text(const Labels& labels);

struct Taint {
  std::string key, value, effect;
  std::string str() const;
  // A Node has at most one taint for each key and effect.
  bool collides_with(const Taint& other) const {
    return key == other.key && effect == other.effect;
  }
  friend bool operator==(const Taint&, const Taint&) = default;
};
// Parses "KEY[=VALUE]:EFFECT,…". Rejects the taints that controllers maintain.
Result<std::vector<Taint>> parse_taints(std::string_view text);
std::string taints_text(const std::vector<Taint>& taints);

// Resources that Pods can't request. nullopt: the kubelet's default.
struct Reserved {
  std::optional<int64_t> cpu_milli, memory_bytes, disk_bytes;
};
// Adds "cpu=500m,memory=1Gi,ephemeral-storage=10Gi" to `sum`.
Status add_reserved(std::string_view text, Reserved* sum);

}  // namespace kubus::nodes
