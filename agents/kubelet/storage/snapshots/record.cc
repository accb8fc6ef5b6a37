#include "agents/kubelet/storage/snapshots/record.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/json_fields.h"

namespace kubus::kubelet {
namespace {

constexpr std::pair<const char*, std::string SnapshotRecord::*> kSnapshotTexts[] = {
    {"id", &SnapshotRecord::id},     {"namespace", &SnapshotRecord::ns},
    {"name", &SnapshotRecord::name}, {"note", &SnapshotRecord::note},
    {"uid", &SnapshotRecord::uid},   {"revertsTo", &SnapshotRecord::reverts_to}};
constexpr std::pair<const char*, int64_t SnapshotRecord::*> kSnapshotNumbers[] = {
    {"time", &SnapshotRecord::time},
    {"listedAt", &SnapshotRecord::listed_at},
    {"listedRevision", &SnapshotRecord::listed_revision},
    {"heldUntil", &SnapshotRecord::held_until},
    {"releasedAt", &SnapshotRecord::released_at}};

}  // namespace

bool SnapshotRecord::has_volume(std::string_view volume) const {
  return std::ranges::count(volumes, volume, &snapshots::Volume::name) > 0;
}

std::string record_text(const SnapshotRecord& record) {
  boost::json::object out{{"reason", snapshots::name_of(record.reason)},
                          {"hasLeft", record.has_left},
                          {"volumes", snapshots::value_of(record.volumes)}};
  for (const auto& [key, member] : kSnapshotTexts) out[key] = record.*member;
  for (const auto& [key, member] : kSnapshotNumbers) out[key] = record.*member;
  return boost::json::serialize(out);
}

std::optional<SnapshotRecord> read_record(std::string_view text) {
  boost::system::error_code ignored;
  const boost::json::value value = boost::json::parse(text, ignored);
  SnapshotRecord out{.has_left = flag_in(value, "hasLeft")};
  // A reason of a later release protects the snapshot.
  out.reason = snapshots::reason_named(text_in(value, "reason")).value_or(out.reason);
  for (const auto& [key, member] : kSnapshotTexts) out.*member = string_in(value, key);
  for (const auto& [key, member] : kSnapshotNumbers) out.*member = number_in(value, key);
  for (const boost::json::value& volume : array_in(value, "volumes")) {
    out.volumes.push_back({.claim = string_in(volume, "claim"),
                           .name = string_in(volume, "name"),
                           .bytes = number_in(volume, "bytes")});
  }
  if (out.id.empty() || out.volumes.empty()) return std::nullopt;
  return out;
}

}  // namespace kubus::kubelet
