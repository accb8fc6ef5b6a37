#include "agents/machine/backups/verified.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <ctime>
#include <map>

#include "agents/machine/backups/names.h"
#include "agents/machine/backups/report.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/kinds/backups/names.h"
#include "services/history/inquiry/only_copies.h"

namespace kubus::machine {
namespace {

// A patch, because other machines write their own keys.
Status patch_backup_record(Session& session, const boost::json::object& data) {
  const ObjectKey key = inquiry::backup_record_key();
  boost::json::object empty, patch;
  make_object(empty, "metadata")["name"] = key.name;
  patch["data"] = data;
  auto create = kit::create_request(*key.kind, key.ns, empty, {});
  auto answer = create ? session.call(*std::move(create)) : create.error();
  if (answer || answer.error().code == Code::kAlreadyExists)
    answer = session.call(kit::merge_patch_request(key, boost::json::serialize(patch), {}));
  return answer ? Status() : answer.error();
}

// The users of a namespace may not read the record, so each claim gets the time of its last entry.
Status show_record_on_claims(Session& session, const std::vector<Object>& claims) {
  auto record = inquiry::read_backup_record(session);
  if (!record) return record.error();
  std::map<std::string_view, int64_t> latest;  // by the claim's uid
  for (const auto& item : *record) {
    int64_t& time = latest[item.key().substr(0, item.key().find('.'))];
    time = std::max(time, number_in(item.value(), "savedAt"));
  }
  for (const Object& claim : claims) {
    const int64_t saved = latest[claim.uid()];
    const std::string time = saved == 0 ? "" : codec::format_time(saved);
    if (claim.annotation(backups::kSavedAt).value_or("") == time) continue;
    boost::json::object patch;
    boost::json::object& annotations = make_object(make_object(patch, "metadata"), "annotations");
    annotations[backups::kSavedAt] = nullptr;
    if (saved != 0) annotations[backups::kSavedAt] = time;
    auto answer = session.call(kit::merge_patch_request(claim.key(), boost::json::serialize(patch),
                                                        {.uid = std::string(claim.uid())}));
    if (!answer && answer.error().code != Code::kNotFound) {
      fmt::print(stderr, "Warning: pvc/{} in {} doesn't show its last backup: {}\n", claim.name(),
                 claim.ns(), answer.error().message);
    }
  }
  return {};
}

}  // namespace

Status record_verified(const Layout& layout, const std::string& path, const CheckedClaims& checked,
                       const BackupLedger& ledger,
                       const std::function<bool(const std::string&)>& is_gone) {
  const std::string series = path.substr(0, path.rfind('-') + 1);
  std::tm time{};
  // The age of an archive that was renamed is unknown.
  if (::strptime(path.c_str() + series.size(), "%Y%m%dT%H%M%SZ", &time) == nullptr) return {};
  auto config = read_config(layout);
  auto session = config ? open_as_cluster(layout) : config.error();
  auto record = session ? inquiry::read_backup_record(**session) : session.error();
  if (!record) return record.error();
  auto claims =
      (*session)->list_all(schema::builtin_kind("", "persistentvolumeclaims"), "", "", "");
  if (!claims) return claims.error();
  auto id = secrets::sha256(as_bytes(series));
  std::string suffix = fmt::format(".{:02x}", fmt::join(id.begin(), id.begin() + 4, ""));
  auto is_sound = [&](const boost::json::value& entry) {
    std::string archive = split_path(string_in(entry, "path")).second;
    return !is_gone(archive) && !ledger.damaged.contains(archive) &&
           !ledger.damaged.contains(string_in(entry, "repository"));
  };
  boost::json::object changes;
  for (const auto& item : *record) {
    if (item.key().ends_with(suffix) && !is_sound(item.value())) changes[item.key()] = nullptr;
  }
  std::map<std::pair<std::string_view, std::string_view>, Object> by_name;
  for (const Object& claim : claims->items) by_name[{claim.ns(), claim.name()}] = claim;
  for (const SavedClaim& saved : checked.claims) {
    const Object& claim = by_name[{saved.ns, saved.name}];
    if (!claim || saved.snapshot.empty() || !checked.key->has_saved(claim, saved)) continue;
    std::string key = std::string(claim.uid()) + suffix;
    boost::json::object entry{{"path", path},
                              {"repository", saved.repository},
                              {"savedAt", ::timegm(&time)},
                              {"verifiedAt", (*session)->host().ports().clock.wall_seconds()}};
    if (path.starts_with('/')) entry["node"] = config->node;
    if (saved.consistency.is_torn()) entry["torn"] = true;
    if (is_sound(entry) && (changes.contains(key) || text_in((*record)[key], "path") < path))
      changes[key] = boost::json::serialize(entry);
  }
  if (changes.empty()) return {};
  if (Status s = patch_backup_record(**session, changes); !s) return s;
  return show_record_on_claims(**session, claims->items);
}

}  // namespace kubus::machine
