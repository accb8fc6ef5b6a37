#include "services/common/undo/exports.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/inquiry/events.h"
#include "services/common/inquiry/people.h"
#include "services/common/inquiry/points.h"
#include "services/common/undo/past.h"
#include "services/common/undo/revert.h"

namespace kubus::inquiry {
namespace {

namespace json = boost::json;

// Returns whether the manifest is the stored version that it names.
bool is_unedited(Source& source, const ObjectKey& key, const json::value& manifest) {
  auto range = history_range(source);
  Revision version = revision_in(manifest);
  if (!range || !version || version > range->newest) return false;
  // A version can be older than the history and still be part of its first state.
  auto stored = past_value(source, key, std::max(version, range->oldest));
  if (!stored || revision_in(*stored) != version) return false;
  std::vector<codec::Problem> problems;
  auto bytes = codec::from_value(*key.kind, user_part_of(manifest), &problems);
  return bytes && user_part_of(codec::to_value(*key.kind, *bytes)) == user_part_of(*stored);
}

// A new claim gets a new volume: only an undo attaches the files of a deleted one.
void drop_binding(json::value* claim) {
  const json::value& annotations = value_in(value_in(*claim, "metadata"), "annotations");
  if (!text_in(annotations, "pv.kubernetes.io/bound-by-controller").empty())
    erase_members(claim, {"spec"}, {"volumeName"});
  erase_members(claim, {"metadata", "annotations"},
                {"pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller",
                 "volume.kubernetes.io/selected-node", "kubus.io/restores-claim"});
}

}  // namespace

Result<bool> prepare_export(Source& source, const ObjectKey& key, json::value* manifest) {
  std::string uid = metadata_text(*manifest, "uid");
  if (uid.empty() || metadata_text(*manifest, "creationTimestamp").empty()) return false;
  erase_members(manifest, {"metadata"}, {"managedFields"});
  auto now = current_value(source, key);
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
                             typed_name(*key.kind, key.name)));
  }
  *manifest = same_object ? user_part_of(*manifest) : recreated(*manifest, *key.kind);
  if (!same_object && key.kind->builtin_resource() == "persistentvolumeclaims")
    drop_binding(manifest);
  return unedited;
}

}  // namespace kubus::inquiry
