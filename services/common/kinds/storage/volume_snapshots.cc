#include "services/common/kinds/storage/volume_snapshots.h"

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::snapshots {
namespace {

// Returns the rest of "FIRST/REST", or "".
std::string rest_after(std::string_view first, std::string_view text) {
  if (!text.starts_with(std::string(first) + "/")) return "";
  return std::string(text.substr(first.size() + 1));
}

}  // namespace

std::string taken_as(const Object& volume_snapshot) {
  return rest_after(volume_snapshot.name(), volume_snapshot.annotation(kTakenAs).value_or(""));
}

bool is_content(const schema::KindInfo& kind) {
  return kind.group == kApiGroup && kind.resource == kContents;
}

Content::Content(const Object& content)
    : Content(codec::to_value(content.kind(), content.bytes())) {}

Content::Content(const boost::json::value& content) {
  const boost::json::object& spec = object_in(content, "spec");
  const auto &reference = object_in(spec, "volumeSnapshotRef"), &source = object_in(spec, "source");
  ns = text_in(reference, "namespace");
  name = text_in(reference, "name");
  uid = text_in(reference, "uid");
  is_own = text_in(spec, "driver") == storage::kLocalProvisioner;
  is_dynamic = source.contains("volumeHandle");
  deletes = text_in(spec, "deletionPolicy") == "Delete";
  local = rest_after(ns, text_in(source, is_dynamic ? "volumeHandle" : "snapshotHandle"));
}

std::optional<DataSource> data_source_of(const Object& claim) {
  using enum DataSource::Kind;
  const auto* spec = claim.as<core::v1::PersistentVolumeClaim>()->spec();
  // The store copies a dataSourceRef into this field.
  if (spec == nullptr || spec->data_source() == nullptr) return std::nullopt;
  if (claim.annotation(storage::kClonedFrom) == claim.uid()) return std::nullopt;  // a restore
  const std::string_view group = text_of(spec->data_source()->api_group()),
                         type = text_of(spec->data_source()->kind());
  const std::string name = string_of(spec->data_source()->name());
  if (group.empty() && type == "PersistentVolumeClaim") return DataSource{kClaim, name};
  if (group == kApiGroup && type == "VolumeSnapshot") return DataSource{kVolumeSnapshot, name};
  if (group == "kubus.io" && type == "LocalSnapshot") return DataSource{kLocalSnapshot, name};
  return std::nullopt;
}

bool is_clone(const Object& claim, const Object& storage_class) {
  return data_source_of(claim) && storage::has_snapshots(storage_class);
}

}  // namespace kubus::snapshots
