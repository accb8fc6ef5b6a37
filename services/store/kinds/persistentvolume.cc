// PersistentVolume: its source never changes, and it stays until no claim is bound to it.
#include "services/store/kinds/persistentvolume.h"

#include <array>

#include "schemas/lib/codec/scalars.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/meta.h"
#include "services/store/kinds/pod_template.h"
#include "services/store/kinds/pod_warnings.h"
#include "services/store/kinds/storageclass.h"

namespace kubus::store::kinds {
namespace {

constexpr std::string_view kMountOptions = "volume.beta.kubernetes.io/mount-options";
// Sources whose volumes can have kMountOptions.
constexpr std::array kMountable = {"gcePersistentDisk",
                                   "awsElasticBlockStore",
                                   "glusterfs",
                                   "nfs",
                                   "rbd",
                                   "quobyte",
                                   "iscsi",
                                   "cinder",
                                   "cephfs",
                                   "azureFile",
                                   "vsphereVolume",
                                   "azureDisk",
                                   "photonPersistentDisk"};
constexpr std::array kUnsupported = {
    "cephfs", "photonPersistentDisk", "scaleIO", "storageos", "glusterfs", "rbd"};

void check_mount_options(const json::object& spec, const json::object& meta, FieldErrors* errors) {
  bool mountable = std::any_of(kMountable.begin(), kMountable.end(),
                               [&](const char* source) { return has(spec, source); });
  if (!mountable && has(object_in(meta, "annotations"), kMountOptions)) {
    errors->forbidden(joined("metadata.annotations", kMountOptions),
                      "volumes of this type have no mount options");
  }
}

void check_volume_kept(const json::object& before, const json::object& after, FieldErrors* errors) {
  json::object source = after;
  // The secret for expansion can be added later.
  json::object* csi = object_at(source, "csi");
  if (csi != nullptr && !has(object_in(before, "csi"), "controllerExpandSecretRef"))
    csi->erase("controllerExpandSecretRef");
  if (!same_volume_source(before, source))
    errors->forbidden("spec.persistentvolumesource", "the source cannot be changed");
  if (!same(before, after, "volumeMode"))
    errors->invalid("volumeMode", json::value(text_in(after, "volumeMode")), "field is immutable");
  if (has(before, "nodeAffinity") && !same(before, after, "nodeAffinity"))
    errors->invalid("nodeAffinity", object_in(after, "nodeAffinity"), "field is immutable");
  if (has(before, "volumeAttributesClassName") && !has(after, "volumeAttributesClassName"))
    errors->forbidden("spec.volumeAttributesClassName", "cannot be removed");
}

class PersistentVolume final : public KindBehaviour {
 public:
  void prepare_create(Context& ctx, json::object& object) const override {
    object["status"] =
        json::object{{"phase", "Pending"},
                     {"lastPhaseTransitionTime", codec::format_time(ctx.now_unix_seconds)}};
    add_finalizer(object, "kubernetes.io/pv-protection");
  }

  void default_before(json::object& object) const override {
    json::object& spec = make_object(object, "spec");
    if (text_in(spec, "persistentVolumeReclaimPolicy").empty())
      spec["persistentVolumeReclaimPolicy"] = "Retain";
    default_to(spec, "volumeMode", "Filesystem");
  }

  // The time of a phase is the server's to set, unless the writer knows it better.
  void prepare_status(Context& ctx, const json::object& before,
                      json::object& after) const override {
    constexpr std::string_view kSince = "lastPhaseTransitionTime";
    const json::object& old = object_in(before, "status");
    json::object& status = make_object(after, "status");
    if (same(old, status, "phase")) {
      if (!has(status, kSince)) carry(old, status, kSince);
    } else if (!has(status, kSince) || same(old, status, kSince)) {
      status[kSince] = codec::format_time(ctx.now_unix_seconds);
    }
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const json::object& spec = object_in(object, "spec");
    const json::object& meta = object_in(object, "metadata");
    check_volume_spec(Checked(spec, "spec", errors), text_in(meta, "name"));
    check_mount_options(spec, meta, errors);
    if (before != nullptr) check_volume_kept(object_in(*before, "spec"), spec, errors);
  }

  void warn(const json::object*, const json::object& object,
            std::vector<std::string>* warnings) const override {
    const json::object& annotations = object_in(object_in(object, "metadata"), "annotations");
    for (auto [name, field] : {std::pair(kOldClassAnnotation, "storageClassName"),
                               std::pair(kMountOptions, "mountOptions")}) {
      if (has(annotations, name))
        warnings->push_back(keyed("metadata.annotations", name) + ": is deprecated; use " + field);
    }
    const Checked spec(object_in(object, "spec"), "spec", nullptr);
    if (spec.text("persistentVolumeReclaimPolicy") == "Recycle")
      warnings->push_back("spec.persistentVolumeReclaimPolicy: Recycle is deprecated");
    const Checked affinity = spec.at("nodeAffinity");
    const Checked required = affinity.at("required");
    required.each("nodeSelectorTerms", [&](const Checked& term, size_t) {
      term.each("matchExpressions", [&](const Checked& r, size_t) {
        warn_about_node_label(r.path("key"), r.text("key"), warnings);
      });
    });
    for (const char* source : kUnsupported) {
      if (spec.has(source))
        warnings->push_back(spec.path(source) + ": is deprecated and not supported");
    }
  }

  void restate(Cause* cause) const override { restate_pod_cause(cause); }
};

}  // namespace

KUBUS_KIND("", PersistentVolume, PersistentVolume);

}  // namespace kubus::store::kinds
