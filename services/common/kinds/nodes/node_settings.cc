#include "services/common/kinds/nodes/node_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"
#include "schemas/lib/validation/validation.h"

namespace kubus::nodes {
namespace {

constexpr size_t kMaxItems = 256;
// Far beyond every machine, and small enough for sums of thousandths.
constexpr int64_t kMaxAmount = int64_t{1} << 50;

constexpr std::array<std::string_view, 5> kDerivedLabels = {
    "beta.kubernetes.io/arch", "beta.kubernetes.io/os", "kubernetes.io/arch",
    "kubernetes.io/hostname", "kubernetes.io/os"};
constexpr std::array<std::string_view, 5> kPlaceLabels = {
    "beta.kubernetes.io/instance-type", "failure-domain.beta.kubernetes.io/region",
    "failure-domain.beta.kubernetes.io/zone", "topology.kubernetes.io/region",
    "topology.kubernetes.io/zone"};

template <class... Arguments>
Error wrong(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  return Error(Code::kBadRequest, fmt::format(format, std::forward<Arguments>(arguments)...));
}

Result<std::vector<std::string_view>> items_of(std::string_view text) {
  if (text.empty()) return std::vector<std::string_view>();
  std::vector<std::string_view> items = split_text(text, ',', kMaxItems + 1);
  if (items.size() > kMaxItems) return wrong("takes up to {} items", kMaxItems);
  return items;
}

Status check_pair(std::string_view key, std::string_view value) {
  if (std::string why = validation::check_qualified_name(key); !why.empty())
    return wrong("has the invalid key \"{}\": {}", key, why);
  if (std::string why = validation::check_label_value(value); !why.empty())
    return wrong("has the invalid value \"{}\" for {}: {}", value, key, why);
  return {};
}

Result<Taint> parse_taint(std::string_view item) {
  std::string_view effect = item, value = take_until(&effect, ':'), key = take_until(&value, '=');
  if (effect != "NoSchedule" && effect != "PreferNoSchedule" && effect != "NoExecute")
    return wrong(
        "takes KEY[=VALUE]:EFFECT with NoSchedule, PreferNoSchedule or NoExecute, not \"{}\"",
        item);
  if (Status s = check_pair(key, value); !s) return s.error();
  if (key.starts_with("node.kubernetes.io/") ||
      key.starts_with("node.cloudprovider.kubernetes.io/"))
    return wrong("can't set {}, whose prefix belongs to the control plane", key);
  return Taint{std::string(key), std::string(value), std::string(effect)};
}

}  // namespace

bool is_reserved_label(std::string_view key) {
  size_t slash = key.find('/');
  if (slash == std::string_view::npos) return false;
  std::string domain = "." + std::string(key.substr(0, slash));
  if (!domain.ends_with(".kubernetes.io") && !domain.ends_with(".k8s.io")) return false;
  return !domain.ends_with(".kubelet.kubernetes.io") && !domain.ends_with(".node.kubernetes.io") &&
         std::ranges::count(kDerivedLabels, key) == 0 && std::ranges::count(kPlaceLabels, key) == 0;
}

Result<Labels> parse_labels(std::string_view text) {
  auto items = items_of(text);
  if (!items) return items.error();
  Labels out;
  for (std::string_view item : *items) {
    if (item.find('=') == std::string_view::npos) return wrong("takes KEY=VALUE, not \"{}\"", item);
    std::string_view value = item, key = take_until(&value, '=');
    if (Status s = check_pair(key, value); !s) return s.error();
    if (is_reserved_label(key))
      return wrong("can't set {}, which a node may not give itself; use `kubus label node NAME {}`",
                   key, item);
    if (std::ranges::count(kDerivedLabels, key) > 0)
      return wrong("can't set {}, which follows from the machine", key);
    if (!out.emplace(key, value).second) return wrong("has the key {} twice", key);
  }
  return out;
}

std::string labels_text(const Labels& labels) {
  std::string out;
  for (const auto& [key, value] : labels)
    out += fmt::format("{}{}={}", out.empty() ? "" : ",", key, value);
  return out;
}

std::string Taint::str() const {
  return fmt::format("{}{}{}:{}", key, value.empty() ? "" : "=", value, effect);
}

Result<std::vector<Taint>> parse_taints(std::string_view text) {
  auto items = items_of(text);
  if (!items) return items.error();
  std::vector<Taint> out;
  for (std::string_view item : *items) {
    auto taint = parse_taint(item);
    if (!taint) return taint.error();
    if (std::ranges::any_of(out, [&](const Taint& t) { return t.collides_with(*taint); }))
      return wrong("has the key {} twice with the effect {}", taint->key, taint->effect);
    out.push_back(*std::move(taint));
  }
  return out;
}

std::string taints_text(const std::vector<Taint>& taints) {
  std::string out;
  for (const Taint& taint : taints) out.append(out.empty() ? "" : ",").append(taint.str());
  return out;
}

Status add_reserved(std::string_view text, Reserved* sum) {
  auto items = items_of(text);
  if (!items) return items.error();
  std::set<std::string_view> seen;
  for (std::string_view item : *items) {
    std::string_view value = item, name = take_until(&value, '=');
    std::optional<int64_t>* to = name == "cpu"                 ? &sum->cpu_milli
                                 : name == "memory"            ? &sum->memory_bytes
                                 : name == "ephemeral-storage" ? &sum->disk_bytes
                                                               : nullptr;
    auto amount = Quantity::parse(value);
    if (to == nullptr || !amount || amount->sign() < 0 || *amount > Quantity::of(kMaxAmount))
      return wrong("takes amounts such as cpu=500m,memory=1Gi,ephemeral-storage=10Gi, not \"{}\"",
                   item);
    if (name != "cpu" && value.ends_with('m'))
      return wrong("has thousandths of a byte in \"{}\"; mebibytes are written as Mi", item);
    if (!seen.insert(name).second) return wrong("has {} twice", name);
    *to = to->value_or(0) + (name == "cpu" ? amount->milli() : amount->units());
  }
  return {};
}

}  // namespace kubus::nodes
