#include "services/history/undo/exports.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/inquiry/events.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/points.h"
#include "services/history/undo/past.h"
#include "services/history/undo/revert.h"

namespace kubus::undo {
namespace {

namespace json = boost::json;

// Returns whether the manifest is the stored version that it names.
bool is_unedited(inquiry::Source& source, const ObjectKey& key, const json::value& manifest) {
  auto range = inquiry::history_range(source);
  Revision version = revision_in(manifest);
  if (!range || !version || version > range->newest) return false;
  // A version can be older than the history and still be part of its first state.
  auto stored = past_value(source, key, std::max(version, range->oldest));
  if (!stored || revision_in(*stored) != version) return false;
  std::vector<codec::Problem> problems;
  auto bytes = codec::from_value(*key.kind, inquiry::user_part_of(manifest), &problems);
  return bytes && inquiry::user_part_of(codec::to_value(*key.kind, *bytes)) ==
                      inquiry::user_part_of(*stored);
}

// Returns whether this cluster stored the exported version. For a version before the history's
// start, only its age can show that it didn't.
bool is_from_here(inquiry::Source& source, const ObjectKey& key, const json::value& manifest) {
  auto range = inquiry::history_range(source);
  Revision version = revision_in(manifest);
  if (!range || version > range->newest) return false;
  auto stored = past_value(source, key, std::max(version, range->oldest));
  if (stored && metadata_text(*stored, "uid") == metadata_text(manifest, "uid")) return true;
  if (!version || version >= range->oldest) return false;
  auto first =
      inquiry::current_value(source, {&schema::builtin_kind("", "namespaces"), "", "kube-system"});
  return first &&
         metadata_text(*first, "creationTimestamp") <= metadata_text(manifest, "creationTimestamp");
}

// Decides whether a claim that doesn't exist keeps the volume that a controller chose for it.
// Returns false for a deleted claim of this cluster: only an undo attaches its files.
Result<bool> keeps_volume(inquiry::Source& source, const ObjectKey& key, const json::value& claim,
                          std::string* warning) {
  std::string name = string_in(value_in(claim, "spec"), "volumeName");
  auto volume =
      inquiry::current_value(source, {&schema::builtin_kind("", "persistentvolumes"), "", name});
  if (!volume && volume.error().code != Code::kForbidden) return volume.error();
  bool exists = volume && !volume->is_null();
  if (exists && metadata_text(*volume, "deletionTimestamp").empty()) {
    const json::value& holder = value_in(value_in(*volume, "spec"), "claimRef");
    bool reserved = text_in(holder, "namespace") == key.ns && text_in(holder, "name") == key.name &&
                    text_in(holder, "uid").empty();
    if (holder.is_null() || reserved) return true;
  }
  if (is_from_here(source, key, claim)) {
    *warning = fmt::format("{} gets a new volume, without the data of {}",
                           inquiry::typed_name(*key.kind, key.name), name);
    return false;
  }
  if (exists) {
    return Error(Code::kConflict,
                 fmt::format("the volume {} in spec.volumeName belongs to another claim or is "
                             "terminating; remove spec.claimRef of the volume to use its data, or "
                             "spec.volumeName of the claim to get an empty volume",
                             name));
  }
  *warning = fmt::format(
      "{} stays Pending until its volume {} is available; for an empty volume, create the claim "
      "without spec.volumeName",
      inquiry::typed_name(*key.kind, key.name), name);
  return true;
}

// `now`: the claim that has the name; null if there is none.
Status prepare_claim(inquiry::Source& source, const ObjectKey& key, const json::value& now,
                     json::value* claim, std::string* warning) {
  std::string_view volume = text_in(value_in(*claim, "spec"), "volumeName");
  const json::value& annotations = value_in(value_in(*claim, "metadata"), "annotations");
  if (!volume.empty() && !text_in(annotations, storage::kBoundByController).empty()) {
    Result<bool> keeps = volume == text_in(value_in(now, "spec"), "volumeName");
    if (now.is_null()) keeps = keeps_volume(source, key, *claim, warning);
    if (!keeps) return keeps.error();
    if (!*keeps) erase_members(claim, {"spec"}, {"volumeName"});
  }
  erase_members(claim, {"metadata", "annotations"},
                {storage::kBindCompleted, storage::kBoundByController, storage::kSelectedNode,
                 storage::kRestoresClaim});
  return {};
}

// A bound volume stays reserved for its claim's name. With the uid of a claim that doesn't exist,
// it would be released at once, and its data deleted if that is its policy.
void prepare_volume(json::value* volume) {
  if (text_in(value_in(*volume, "status"), "phase") == "Released") return;
  erase_members(volume, {"spec", "claimRef"}, {"uid", "resourceVersion"});
}

}  // namespace

Result<bool> prepare_export(inquiry::Source& source, const ObjectKey& key, json::value* manifest,
                            std::string* warning) {
  std::string uid = metadata_text(*manifest, "uid");
  if (uid.empty() || metadata_text(*manifest, "creationTimestamp").empty()) return false;
  erase_members(manifest, {"metadata"}, {"managedFields"});
  auto now = inquiry::current_value(source, key);
  if (!now) return now.error();
  bool same_object = uid == metadata_text(*now, "uid");
  Revision version = revision_in(*manifest);
  if (same_object && (!version || version == revision_in(*now))) return false;
  bool unedited = !now->is_null() && is_unedited(source, key, *manifest);
  if (!now->is_null() && !unedited) {
    return Error(Code::kConflict,
                 fmt::format("{} has been modified since this manifest was read, and the manifest "
                             "was edited; to apply it anyway, remove metadata.uid and "
                             "metadata.resourceVersion",
                             inquiry::typed_name(*key.kind, key.name)));
  }
  std::string_view resource = key.kind->builtin_resource();
  if (!same_object && resource == "persistentvolumeclaims") {
    if (Status s = prepare_claim(source, key, *now, manifest, warning); !s) return s.error();
  }
  if (!same_object && resource == "persistentvolumes") prepare_volume(manifest);
  *manifest = same_object ? inquiry::user_part_of(*manifest) : recreated(*manifest, *key.kind);
  return unedited;
}

}  // namespace kubus::undo
