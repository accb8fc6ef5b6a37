#include "services/history/inquiry/only_copies.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <map>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/kept.h"
#include "services/history/inquiry/data_loss.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/standby_copies.h"

namespace kubus::inquiry {
namespace {

bool is_only_on(const Object& volume, std::string_view name, const std::vector<Object>& nodes) {
  if (storage::path_on_node(volume).empty()) return false;
  if (volume.annotation(storage::kProvisionedBy) == storage::kLocalProvisioner)
    return volume.label(storage::kHostname) == name;
  bool fits = storage::is_reachable(
      volume, {name, [&](std::string_view key) {
                 return key == storage::kHostname ? std::optional(name) : std::nullopt;
               }});
  for (const Object& node : nodes) {
    auto label = [&](std::string_view key) { return node.label(key); };
    if (!storage::is_reachable(volume, {node.name(), label})) continue;
    if (node.name() != name) return false;
    fits = true;
  }
  return fits;
}

}  // namespace

ObjectKey backup_record_key() {
  return {&schema::builtin_kind("", "configmaps"), "kube-system", "verified-backups"};
}

Result<boost::json::object> read_backup_record(Source& source, Revision at) {
  auto read = [&](const ObjectKey& key) {
    return read_objects(source, {key.kind, key.ns, {key.name}}, "", "", at);
  };
  boost::json::object out;
  auto record = read(backup_record_key());
  if (!record && record.error().code == Code::kNotFound) return out;
  auto system = record ? read(backups::system_namespace()) : record.error();
  if (!system) return system.error();
  const auto whole = codec::to_value(record->front().kind(), record->front().bytes());
  const boost::json::object& data = kubus::object_in(whole, "data");
  for (const auto& item : data) {
    boost::system::error_code ignored;
    boost::json::value entry = boost::json::parse(text_in(data, item.key()), ignored);
    if (number_in(entry, "verifiedAt") > backups::restored_at(system->front()))
      out[item.key()] = std::move(entry);
  }
  return out;
}

Result<std::vector<OnlyCopy>> only_copies_on(Source& source, const std::string& node, Revision at) {
  constexpr int64_t kNs = 1'000'000'000;
  auto list = [&](const char* resource) {
    return read_objects(source, {&schema::builtin_kind("", resource), "", {}}, "", "", at);
  };
  auto volumes = list("persistentvolumes");
  auto nodes = volumes ? list("nodes") : volumes.error();
  if (!nodes) return nodes.error();
  auto record = read_backup_record(source, at);
  if (!record && record.error().code != Code::kForbidden) return record.error();
  // A folder of the same machine may be lost with it, so any other backup comes first.
  auto rank = [&](const boost::json::value& entry) {
    return std::pair(text_in(entry, "node") != node, number_in(entry, "savedAt"));
  };
  std::map<std::string, boost::json::value> best;  // by the claim's uid
  for (const auto& item : record ? *record : boost::json::object()) {
    boost::json::value& known = best[std::string(item.key().substr(0, item.key().find('.')))];
    if (known.is_null() || rank(item.value()) > rank(known)) known = item.value();
  }
  const auto pairs = read_standbys(source, "", at);
  if (!pairs) return pairs.error();
  std::map<std::string, std::string> copied;  // by the volume's uid
  for (const Object& object : *pairs) {
    const standbys::Standby standby(object);
    if (!standby.state.has_copy()) continue;
    for (const moves::Volume& one : standby.volumes)
      copied[one.uid] = standby_sentence(standby, source.now_ns());
  }
  std::vector<OnlyCopy> out;
  for (const Object& volume : *volumes) {
    if (volume.annotation(storage::kEphemeralVolume) || !is_only_on(volume, node, *nodes)) continue;
    const boost::json::value& entry = best[storage::claim_uid_of(volume)];
    OnlyCopy copy{loss_of_volume(volume, DataFate::kStranded).holder, string_in(entry, "path"),
                  !record};
    if (copy.claim == volume.key()) continue;
    int64_t saved = std::clamp<int64_t>(number_in(entry, "savedAt"), 0, source.now_ns() / kNs);
    copy.sentence = copy.hidden           ? "You may not read whether it has a backup"
                    : copy.backup.empty() ? "It has no verified backup on record"
                                          : "Its last verified backup is from " +
                                                time_ago(saved * kNs, source.now_ns());
    if (!rank(entry).first) copy.sentence += ", in a folder of the same machine";
    if (flag_in(entry, "torn")) copy.sentence += ", and may be corrupt";
    copy.standby = copied[std::string(volume.uid())];
    out.push_back(std::move(copy));
  }
  std::sort(out.begin(), out.end(), [](const auto& a, const auto& b) { return a.claim < b.claim; });
  return out;
}

}  // namespace kubus::inquiry
