#include "services/common/kinds/storage/storage.h"

#include <algorithm>
#include <boost/json/array.hpp>

#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/meta/v1/meta_generated.h"
#include "schemas/storage/v1/storage_generated.h"
#include "services/common/kinds/storage/node_selector.h"

namespace kubus::storage {
namespace {

using core::v1::PersistentVolume;
using core::v1::PersistentVolumeClaim;

constexpr std::string_view kOldClass = "volume.beta.kubernetes.io/storage-class";
constexpr std::string_view kFilesystem = "Filesystem";

template <class List>
Quantity storage_in(const List* amounts) {
  const auto* entry = entry_with_key(amounts, "storage");
  return entry ? Quantity::parse(text_of(entry->value())).value_or(Quantity()) : Quantity();
}

const core::v1::PersistentVolumeClaimSpec* spec_of_claim(const Object& claim) {
  return claim.as<PersistentVolumeClaim>()->spec();
}
const core::v1::PersistentVolumeSpec* spec_of_volume(const Object& volume) {
  return volume.as<PersistentVolume>()->spec();
}

std::string mode_named(const flatbuffers::String* mode) {
  return mode ? mode->str() : std::string(kFilesystem);
}

bool has_all(const std::vector<std::string>& wanted, const std::vector<std::string>& offered) {
  return std::all_of(wanted.begin(), wanted.end(), [&](const std::string& mode) {
    return std::find(offered.begin(), offered.end(), mode) != offered.end();
  });
}

bool meets(const core::v1::NodeSelectorRequirement& r, std::optional<std::string_view> value) {
  std::string_view op = text_of(r.operator_());
  std::vector<std::string> values = strings_of(r.values());
  bool in = value && std::find(values.begin(), values.end(), *value) != values.end();
  if (op == "In") return in;
  if (op == "NotIn") return !in;
  if (op == "Exists") return value.has_value();
  if (op == "DoesNotExist") return !value;
  if (!value || values.size() != 1) return false;
  auto has = parse_integer<int64_t>(*value), limit = parse_integer<int64_t>(values.front());
  if (!has || !limit) return false;
  return op == "Gt" ? *has > *limit : op == "Lt" && *has < *limit;
}

// An empty term matches nothing.
bool meets_term(const core::v1::NodeSelectorTerm& term, const NodeView& node) {
  size_t requirements = 0;
  if (term.match_expressions()) {
    for (const auto* r : *term.match_expressions()) {
      ++requirements;
      if (!meets(*r, node.labels(text_of(r->key())))) return false;
    }
  }
  if (term.match_fields()) {
    for (const auto* r : *term.match_fields()) {
      ++requirements;
      if (text_of(r->key()) != "metadata.name" || !meets(*r, node.name)) return false;
    }
  }
  return requirements > 0;
}

boost::json::object finalizers_patch(const std::vector<std::string>& finalizers) {
  boost::json::array list(finalizers.begin(), finalizers.end());
  return {{"metadata", {{"finalizers", std::move(list)}}}};
}

}  // namespace

// ---- finalizers ----

bool has_finalizer(const Object& object, std::string_view name) {
  std::vector<std::string> all = strings_of(object.meta().finalizers());
  return std::find(all.begin(), all.end(), name) != all.end();
}

boost::json::object patch_adding_finalizer(const Object& object, std::string_view name) {
  std::vector<std::string> all = strings_of(object.meta().finalizers());
  all.emplace_back(name);
  return finalizers_patch(all);
}

boost::json::object patch_removing_finalizer(const Object& object, std::string_view name) {
  std::vector<std::string> all = strings_of(object.meta().finalizers());
  std::erase(all, name);
  return finalizers_patch(all);
}

// ---- Pods ----

std::vector<PodClaim> claims_of(const Object& pod) {
  std::vector<PodClaim> out;
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  if (!spec || !spec->volumes()) return out;
  for (const auto* v : *spec->volumes()) {
    std::string volume = string_of(v->name());
    if (const auto* claim = v->persistent_volume_claim())
      out.push_back({volume, string_of(claim->claim_name())});
    if (v->ephemeral()) out.push_back({volume, std::string(pod.name()) + "-" + volume, true});
  }
  return out;
}

bool is_owned_by(const Object& claim, const Object& pod) {
  const auto* owners = claim.meta().owner_references();
  return owners && std::any_of(owners->begin(), owners->end(), [&](const auto* owner) {
           return owner->controller().value_or(false) && text_of(owner->uid()) == pod.uid();
         });
}

// ---- claims ----

std::optional<std::string> class_of_claim(const Object& claim) {
  if (auto old = claim.annotation(kOldClass)) return std::string(*old);
  const auto* spec = spec_of_claim(claim);
  if (!spec || !spec->storage_class_name()) return std::nullopt;
  return spec->storage_class_name()->str();
}

std::string volume_of(const Object& claim) {
  const auto* spec = spec_of_claim(claim);
  return spec ? string_of(spec->volume_name()) : "";
}

bool is_bound(const Object& claim) {
  return claim.annotation(kBindCompleted).has_value() && !volume_of(claim).empty();
}

std::string phase_of(const Object& object) {
  return object.field("status.phase").value_or("");
}

Quantity requested(const Object& claim) {
  const auto* spec = spec_of_claim(claim);
  return spec && spec->resources() ? storage_in(spec->resources()->requests()) : Quantity();
}

bool has_access_mode(const Object& claim, std::string_view mode) {
  const auto* spec = spec_of_claim(claim);
  std::vector<std::string> modes = strings_of(spec ? spec->access_modes() : nullptr);
  return std::find(modes.begin(), modes.end(), mode) != modes.end();
}

// ---- classes ----

bool waits_for_consumer(const Object& c) {
  return text_of(c.as<v1::StorageClass>()->volume_binding_mode()) == "WaitForFirstConsumer";
}

bool is_default(const Object& c) {
  return c.annotation("storageclass.kubernetes.io/is-default-class") == "true" ||
         c.annotation("storageclass.beta.kubernetes.io/is-default-class") == "true";
}

std::string default_class_among(const std::vector<Object>& classes) {
  Object newest;
  auto created = [](const Object& o) { return o.meta().creation_timestamp().value_or(0); };
  for (const Object& c : classes) {
    if (is_default(c) && (!newest || created(c) > created(newest))) newest = c;
  }
  return newest ? std::string(newest.name()) : "";
}

std::string provisioner_of(const Object& c) {
  return string_of(c.as<v1::StorageClass>()->provisioner());
}

bool allows(const Object& storage_class, const NodeView& node) {
  const auto* terms = storage_class.as<v1::StorageClass>()->allowed_topologies();
  if (!terms || terms->size() == 0) return true;
  return std::any_of(terms->begin(), terms->end(), [&](const auto* term) {
    const auto* all = term->match_label_expressions();
    return !all || std::all_of(all->begin(), all->end(), [&](const auto* r) {
      auto value = node.labels(text_of(r->key()));
      std::vector<std::string> values = strings_of(r->values());
      return value && std::find(values.begin(), values.end(), *value) != values.end();
    });
  });
}

// ---- volumes ----

Quantity capacity_of(const Object& volume) {
  const auto* spec = spec_of_volume(volume);
  return spec ? storage_in(spec->capacity()) : Quantity();
}

std::string class_of_volume(const Object& volume) {
  if (auto old = volume.annotation(kOldClass)) return std::string(*old);
  const auto* spec = spec_of_volume(volume);
  return spec ? string_of(spec->storage_class_name()) : "";
}

std::string claim_key_of(const Object& volume) {
  const auto* spec = spec_of_volume(volume);
  const auto* claim = spec ? spec->claim_ref() : nullptr;
  return claim ? string_of(claim->namespace_()) + "/" + string_of(claim->name()) : "";
}

std::string claim_uid_of(const Object& volume) {
  const auto* spec = spec_of_volume(volume);
  const auto* claim = spec ? spec->claim_ref() : nullptr;
  return claim ? string_of(claim->uid()) : "";
}

bool is_reserved_for(const Object& volume, const Object& claim) {
  std::string uid = claim_uid_of(volume);
  return claim_key_of(volume) == std::string(claim.ns()) + "/" + std::string(claim.name()) &&
         (uid.empty() || uid == claim.uid());
}

bool is_reachable(const Object& volume, const NodeView& node) {
  const auto* spec = spec_of_volume(volume);
  const auto* affinity = spec ? spec->node_affinity() : nullptr;
  return selects(affinity ? affinity->required() : nullptr, node);
}

bool selects(const core::v1::NodeSelector* selector, const NodeView& node) {
  if (!selector) return true;
  const auto* terms = selector->node_selector_terms();
  return terms && std::any_of(terms->begin(), terms->end(),
                              [&](const auto* term) { return meets_term(*term, node); });
}

// ---- which volume suits ----

Requirements::Requirements(const Object& claim)
    : class_(class_of_claim(claim).value_or("")), size_(requested(claim)) {
  const auto* spec = spec_of_claim(claim);
  mode_ = mode_named(spec ? spec->volume_mode() : nullptr);
  if (!spec) return;
  attributes_class_ = string_of(spec->volume_attributes_class_name());
  access_modes_ = strings_of(spec->access_modes());
  auto selector = selectors::LabelSelector::parse("");
  if (spec->selector()) {
    boost::json::value value = codec::part_to_value(claim.kind(), claim.bytes(), "spec.selector");
    selector = selectors::LabelSelector::from_value(value);
  }
  if (selector) selector_ = *std::move(selector);
}

std::string Requirements::mismatch(const Object& volume) const {
  const auto* spec = spec_of_volume(volume);
  if (!spec) return "it has no spec";
  if (capacity_of(volume) < size_) return "it is too small";
  if (class_of_volume(volume) != class_) return "its storageClassName differs";
  if (mode_named(spec->volume_mode()) != mode_) return "its volumeMode differs";
  if (string_of(spec->volume_attributes_class_name()) != attributes_class_)
    return "its volumeAttributesClassName differs";
  if (!has_all(access_modes_, strings_of(spec->access_modes())))
    return "it lacks one of the access modes";
  return "";
}

bool Requirements::accepts(const Object& volume) const {
  return !volume.terminating() && claim_key_of(volume).empty() && mismatch(volume).empty() &&
         selector_ && selector_->matches([&](std::string_view key) { return volume.label(key); });
}

Object best_volume(const Objects& volumes, const Object& claim,
                   const std::function<bool(const Object&)>& allowed) {
  Requirements requirements(claim);
  Object best;
  for (const auto& [key, volume] : volumes) {
    bool reserved = is_reserved_for(volume, claim);
    if (reserved && !volume.terminating() && requirements.mismatch(volume).empty()) return volume;
    if (best && capacity_of(volume) >= capacity_of(best)) continue;
    if (requirements.accepts(volume) && allowed(volume)) best = volume;
  }
  return best;
}

}  // namespace kubus::storage
