// PersistentVolumeClaim: gets the default class and keeps its spec, apart from its size.
#include <fmt/format.h>

#include <fmt/ranges.h>
#include <set>
#include "schemas/lib/quantity.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/storage.h"
#include "services/store/kinds/claim_rules.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/limit_ranges.h"
#include "services/store/kinds/meta.h"
#include "services/store/kinds/pod_template.h"
#include "services/store/kinds/pod_warnings.h"
#include "services/store/kinds/storageclass.h"

namespace kubus::store::kinds {
namespace {

constexpr const char* kBound = "Bound";

bool has_source(const json::object& spec) {
  return has(spec, "dataSource") || has(spec, "dataSourceRef");
}

// Old clients could name any object as the source of data, and only these had an effect.
bool is_claim_or_snapshot(const json::object& source) {
  std::string_view group = text_in(source, "apiGroup"), kind = text_in(source, "kind");
  return (kind == "PersistentVolumeClaim" && group.empty()) ||
         (kind == "VolumeSnapshot" && group == "snapshot.storage.k8s.io");
}

// Gives dataSource and dataSourceRef the same value if one of them is set.
void complete_data_sources(json::object& spec) {
  if (has(spec, "dataSource") && !has(spec, "dataSourceRef")) {
    json::value source = spec.at("dataSource");  // a new member may move the others
    spec["dataSourceRef"] = std::move(source);
  } else if (has(spec, "dataSourceRef") && !has(spec, "dataSource")) {
    json::object source = object_in(spec, "dataSourceRef");
    source.erase("namespace");
    spec["dataSource"] = std::move(source);
  }
}

void prepare_data_sources(const json::object& before, json::object& spec) {
  // Sources in other namespaces are not supported.
  if (!text_in(object_in(spec, "dataSourceRef"), "namespace").empty() &&
      !has(before, "dataSourceRef")) {
    spec.erase("dataSourceRef");
  }
  if (!has_source(before) && !has(spec, "dataSourceRef") &&
      !is_claim_or_snapshot(object_in(spec, "dataSource"))) {
    spec.erase("dataSource");
  }
  complete_data_sources(spec);
}

std::string_view class_of(const json::object& claim) {
  const json::object& annotations = object_in(object_in(claim, "metadata"), "annotations");
  std::string_view old = text_in(annotations, kOldClassAnnotation);
  return old.empty() ? text_in(object_in(claim, "spec"), "storageClassName") : old;
}

std::optional<Quantity> storage_in(const json::object& o, std::string_view list) {
  return Quantity::parse(text_in(object_in(o, list), "storage"));
}

bool grows(const json::object& before, const json::object& after) {
  auto requested = [](const json::object& claim) {
    return storage_in(object_in(object_in(claim, "spec"), "resources"), "requests");
  };
  std::optional<Quantity> was = requested(before), is = requested(after);
  return was && is && *is > *was;
}

std::string_view converted_by(const json::object& claim) {
  return text_in(object_in(object_in(claim, "metadata"), "annotations"), moves::kConvertedBy);
}

// Whether the write presents itself as the switch of a conversion.
bool is_conversion(const json::object& before, const json::object& after) {
  return class_of(before) != class_of(after) && !converted_by(after).empty() &&
         converted_by(before) != converted_by(after);
}

// The switch has replaced the claim's volume earlier in its transaction.
Status check_conversion(const Context& ctx, const json::object& before, const json::object& after) {
  std::optional<Object> volume;
  if (text_in(object_in(before, "status"), "phase") == kBound) {
    volume = ctx.lookup.get({&schema::builtin_kind("", "persistentvolumes"), "",
                             string_in(object_in(before, "spec"), "volumeName")});
  }
  if (volume && volume->annotation(moves::kMovedBy) == converted_by(after) &&
      storage::class_of_volume(*volume) == class_of(after) && !grows(before, after))
    return {};
  return forbidden(ctx.kind, after, "only `kubus volume move --class` changes its class");
}

// Copies the fields from `after` to `spec`, the spec before, that can change.
void accept_changes(const json::object& before, const json::object& after, json::object& spec) {
  const json::object& now = object_in(after, "spec");
  if (text_in(spec, "volumeName").empty()) carry(now, spec, "volumeName");
  const json::object& annotations = object_in(object_in(before, "metadata"), "annotations");
  const json::value* old_class = find(annotations, kOldClassAnnotation);
  if (!has(spec, "storageClassName") &&
      (old_class == nullptr || *old_class == json::value(text_in(now, "storageClassName")))) {
    carry(now, spec, "storageClassName");
  }
  if (text_in(object_in(before, "status"), "phase") != kBound) return;
  if (is_conversion(before, after)) carry(now, spec, "storageClassName");
  carry(now, spec, "volumeAttributesClassName");
  const json::object& requests = object_in(object_in(now, "resources"), "requests");
  if (!requests.empty())
    carry(requests, make_object(make_object(spec, "resources"), "requests"), "storage");
}

void check_old_class_kept(const json::object& before, const json::object& after,
                          FieldErrors* errors) {
  const json::object& was = object_in(object_in(before, "metadata"), "annotations");
  const json::object& is = object_in(object_in(after, "metadata"), "annotations");
  bool moved = !has(is, kOldClassAnnotation) && class_of(before) == class_of(after);
  if (moved || same(was, is, kOldClassAnnotation)) return;
  errors->invalid(joined("metadata.annotations", kOldClassAnnotation),
                  json::value(text_in(is, kOldClassAnnotation)), "field is immutable");
}

void check_claim_changes(const json::object& before, const json::object& after,
                         FieldErrors* errors) {
  const json::object& now = object_in(after, "spec");
  json::object allowed = object_in(before, "spec");
  complete_data_sources(allowed);
  if (!same(allowed, now, "volumeMode"))
    errors->invalid("volumeMode", json::value(text_in(now, "volumeMode")), "field is immutable");
  accept_changes(before, after, allowed);
  if (!converted_by(before).empty() && !same(allowed, now, "storageClassName")) {
    errors->forbidden("spec.storageClassName",
                      fmt::format("`kubus volume move` has converted the claim; set its class to "
                                  "{} in the manifest or the chart's values",
                                  class_of(before)));
  } else if (allowed != now) {
    std::set<std::string_view> changed;
    for (const json::object* spec : {&std::as_const(allowed), &now}) {
      for (const auto& field : *spec) {
        if (!same(allowed, now, field.key())) changed.insert(field.key());
      }
    }
    errors->forbidden("spec",
                      fmt::format("spec is immutable, except for the requested storage and "
                                  "volumeAttributesClassName of a bound claim; keep the present {}",
                                  fmt::join(changed, ", ")));
  }
  std::optional<Quantity> size = storage_in(object_in(now, "resources"), "requests");
  std::optional<Quantity> capacity = storage_in(object_in(before, "status"), "capacity");
  if (grows(after, before) && size && capacity && *size <= *capacity) {
    errors->forbidden("spec.resources.requests.storage",
                      "must be greater than the present capacity of " + capacity->str());
  }
  if (has(object_in(before, "status"), "currentVolumeAttributesClassName") &&
      text_in(now, "volumeAttributesClassName").empty() &&
      !text_in(object_in(before, "spec"), "volumeAttributesClassName").empty()) {
    errors->forbidden("spec.volumeAttributesClassName", "cannot be removed");
  }
}

// Rejects a claim of an undo whose files are gone. A dry run thereby tells users who can't read
// volumes whether their data returns, and nothing about the volumes of other claims.
Status check_kept_files(const Context& ctx, const json::object& claim) {
  static const KindInfo& kVolumes = schema::builtin_kind("", "persistentvolumes");
  const json::object& meta = object_in(claim, "metadata");
  std::string name(text_in(object_in(claim, "spec"), "volumeName"));
  if (name.empty() || !has(object_in(meta, "annotations"), storage::kRestoresClaim)) return {};
  constexpr size_t kMaxVolumeName = 253;
  std::optional<Object> volume;
  if (name.size() <= kMaxVolumeName) volume = ctx.lookup.get({&kVolumes, "", name});
  if (volume && storage::has_files_of(*volume, ctx.ns, text_in(meta, "name"))) return {};
  return Error(Code::kConflict,
               fmt::format("the claim has the annotation {}, but its spec.volumeName names no "
                           "volume that is kept for it",
                           storage::kRestoresClaim));
}

class PersistentVolumeClaim final : public KindBehaviour {
 public:
  void prepare_create(Context&, json::object& object) const override {
    object["status"] = json::object{{"phase", "Pending"}};
    prepare_data_sources({}, make_object(object, "spec"));
    add_finalizer(object, "kubernetes.io/pvc-protection");
  }
  void prepare_update(Context&, const json::object& before, json::object& after) const override {
    prepare_data_sources(object_in(before, "spec"), make_object(after, "spec"));
  }

  Status admit(Context& ctx, json::object& object) const override {
    if (Status s = check_kept_files(ctx, object); !s) return s;
    json::object& spec = make_object(object, "spec");
    const json::object& annotations = object_in(object_in(object, "metadata"), "annotations");
    if (has(spec, "storageClassName") || has(annotations, kOldClassAnnotation)) return {};
    if (std::optional<Object> found = default_storage_class(ctx.lookup))
      spec["storageClassName"] = found->name();
    return {};
  }

  Status admit_change(Context& ctx, const json::object& before,
                      json::object& after) const override {
    if (is_conversion(before, after)) return check_conversion(ctx, before, after);
    bool bound = text_in(object_in(before, "status"), "phase") == kBound;
    std::string_view name = class_of(after);
    if (!bound || !grows(before, after) ||
        (name == class_of(before) && allows_expansion(ctx.lookup, name))) {
      return {};
    }
    return forbidden(ctx.kind, after,
                     "it can only grow if its StorageClass exists and has allowVolumeExpansion");
  }

  Status approve(Context& ctx, const json::object* before,
                 const json::object& object) const override {
    return check_claim_limits(ctx, before, object);
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    bool sourced = before != nullptr && has_source(object_in(*before, "spec"));
    check_claim_spec(Checked(object_in(object, "spec"), "spec", errors), sourced);
    if (before == nullptr) return;
    check_claim_changes(*before, object, errors);
    check_old_class_kept(*before, object, errors);
  }

  void validate_status(const json::object&, const json::object& after,
                       FieldErrors* errors) const override {
    const Checked status(object_in(after, "status"), "status", errors);
    for (const char* list : {"capacity", "allocatedResources"}) {
      for (const auto& [name, v] : object_in(status.value(), list)) {
        std::optional<Quantity> amount = Quantity::parse(text_of(v));
        if (!amount || amount->sign() < 0)
          errors->invalid(keyed(status.path(list), name), v, "must be at least 0");
      }
    }
  }

  void warn(const json::object*, const json::object& object,
            std::vector<std::string>* warnings) const override {
    if (has(object_in(object_in(object, "metadata"), "annotations"), kOldClassAnnotation)) {
      warnings->push_back(keyed("metadata.annotations", kOldClassAnnotation) +
                          ": is deprecated; use storageClassName");
    }
    const Checked spec(object_in(object, "spec"), "spec", nullptr);
    const Checked resources = spec.at("resources");
    for (const char* list : {"requests", "limits"}) warn_about_bytes(resources, list, warnings);
  }

  void restate(Cause* cause) const override { restate_pod_cause(cause); }
};

}  // namespace

KUBUS_KIND("", PersistentVolumeClaim, PersistentVolumeClaim);

}  // namespace kubus::store::kinds
