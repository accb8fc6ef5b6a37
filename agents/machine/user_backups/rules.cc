#include "agents/machine/user_backups/rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "agents/machine/backups/names.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"

namespace kubus::machine {
namespace {

// Returns false if the item isn't like "keep=5".
bool set_user_limit(std::string_view item, UserLimits* limits) {
  const std::string_view name = take_until(&item, '=');
  if (name == "keep") {
    limits->keep = parse_integer<int64_t>(item).value_or(-1);
    return limits->keep >= 0;
  }
  if (name == "size") {
    limits->bytes = Quantity::parse(item).value_or(Quantity()).units();
    return limits->bytes > 0;
  }
  auto time = parse_duration(item);
  if (!time || (name != "interval" && name != "timeout")) return false;
  (name == "interval" ? limits->interval : limits->timeout) =
      std::chrono::ceil<std::chrono::seconds>(*time);
  return limits->timeout.count() > 0;
}

}  // namespace

Result<UserLimits> user_limits_of(const std::vector<Object>& namespaces) {
  constexpr const char* kAnnotation = "kubus.io/user-backups";
  UserLimits out;
  for (const Object& ns : namespaces) {
    for (std::string_view rest = ns.annotation(kAnnotation).value_or(""); !rest.empty();) {
      if (set_user_limit(trimmed(take_until(&rest, ',')), &out)) continue;
      return Error(Code::kInvalid,
                   fmt::format("an administrator must correct the annotation {} of the namespace "
                               "{}, as in keep=5,size=5Gi,interval=5m,timeout=15m",
                               kAnnotation, ns.name()));
    }
  }
  return out;
}

int64_t spare_bytes(int64_t total, int64_t free) {
  constexpr int64_t kMaxReserve = int64_t{10} << 30, kShare = 5;
  return std::max<int64_t>(0, free - std::min(total / kShare, kMaxReserve));
}

bool belongs_to(const SavedClaim& saved, const BackupKey& key, const Object& ns,
                const std::vector<Object>& claims) {
  const std::string repository = split_path(saved.repository).second;
  if (saved.of_images() || saved.snapshot.empty() || saved.ns != ns.name() ||
      !repository.starts_with(saved.ns + "_"))
    return false;
  if (!saved.ns_uid.empty()) return saved.ns_uid == ns.uid();
  // 0.3.0 recorded no uid, but the name of a repository derives from the uid of its claim.
  auto claim = std::ranges::find(claims, saved.name, &Object::name);
  return claim != claims.end() && key.has_saved(*claim, saved);
}

std::vector<std::string> surplus_backups(BackupManifests all, const std::string& saved,
                                         int64_t keep) {
  std::set<std::string> seen;
  auto has_further_claims = [&](const BackupManifest& manifest) {
    const size_t before = seen.size();
    for (const SavedClaim& claim : manifest.claims) {
      seen.insert(claim.name);
      // A copy of changing files doesn't replace a consistent one.
      if (claim.consistency.reading != backups::Reading::kChanged) seen.insert(claim.name + "/");
    }
    return seen.size() > before;
  };
  // It counts as the newest even if the clock was set back.
  has_further_claims(all[saved]);
  all.erase(saved);
  std::vector<std::string> by_worth, superseded;
  for (auto at = all.rbegin(); at != all.rend(); ++at)
    (has_further_claims(at->second) ? by_worth : superseded).push_back(at->first);
  std::ranges::copy(superseded, std::back_inserter(by_worth));
  return {by_worth.begin() + std::clamp<int64_t>(keep - 1, 0, std::ssize(by_worth)),
          by_worth.end()};
}

bool ensures_consistency(backups::Reading reading) {
  using enum backups::Reading;
  return reading == kCommand || reading == kDatabase || reading == kSnapshot;
}

std::string without_destination(const std::string& text) {
  const size_t at = std::min(text.find("rclone: "), text.find("restic: "));
  if (at == std::string::npos) return text;
  return text.substr(0, at) + "restic or the destination has failed; root finds the reason in " +
         "logs/user-backups.log";
}

}  // namespace kubus::machine
