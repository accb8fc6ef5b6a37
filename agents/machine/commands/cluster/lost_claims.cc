#include "agents/machine/commands/cluster/lost_claims.h"

#include <fmt/format.h>

#include "agents/machine/backups/names.h"
#include "agents/machine/commands/cluster/claim_places.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/printable.h"
#include "services/history/inquiry/claim_standbys.h"
#include "services/history/inquiry/only_copies.h"

namespace kubus::machine::commands {
namespace {

Status restore_lost_claim(Session& session, const RestoreOptions& all,
                          const inquiry::OnlyCopy& copy, const Result<std::string>& place) {
  RestoreOptions one = all;
  one.ns = copy.claim.ns;
  one.claim = copy.claim.name;
  if (one.backup.empty()) one.backup = copy.backup;
  if (!check_destination(one.backup)) {
    return Error(Code::kNotFound,
                 fmt::format("it has no verified backup on record. Name one with `kubus restore "
                             "BACKUP --lost {}`, or delete the claim and its Pod to start empty",
                             all.lost));
  }
  if (one.nodes.empty() && !place) return place.error();
  if (one.nodes.empty()) one.nodes[""] = *place;
  one.progress = [&](const std::string& line, const std::string& output) {
    all.progress(line + "; the backup is " + printable(one.backup), output);
  };
  return restore_claims(session, one);
}

// The cluster deletes these Pods too, but up to a minute later. So a failure costs only time.
void delete_stranded_pods(Session& session, const std::vector<Object>& pods,
                          const std::string& node) {
  for (const Object& pod : pods) {
    kit::WriteOptions same;
    same.uid = pod.uid();
    if (pod.field("spec.nodeName") == node)
      (void)session.call(kit::delete_request(pod.key(), 0, same));
  }
}

}  // namespace

Status restore_lost_claims(Session& session, const RestoreOptions& options) {
  auto cluster = read_storage(session, "");
  auto copies = cluster ? inquiry::only_copies_on(session, options.lost) : cluster.error();
  if (!copies) return copies.error();
  const auto spares = inquiry::read_claim_standbys(session);
  if (!spares) return spares.error();
  bool has_spares = false;
  for (const inquiry::ClaimStandby& one : *spares) {
    if (one.source != options.lost || !one.state.has_copy()) continue;
    has_spares = true;
    options.progress(one.title() + ": left alone: " + one.restore_advice(), "");
  }
  std::erase_if(*copies, [&](const inquiry::OnlyCopy& copy) {
    return inquiry::find_standby_copy(*spares, copy.claim) != nullptr;
  });
  if (cluster->nodes.contains(options.lost)) {
    return Error(
        Code::kConflict,
        fmt::format("the node {0} is in the cluster, and its files are newer than a backup. If "
                    "its machine is gone, first run `kubus node remove {0} --lost`",
                    options.lost));
  }
  if (copies->empty() && !has_spares) {
    return Error(Code::kNotFound, fmt::format("no claim has its files on a node named {}: check "
                                              "the name, unless its claims are restored already",
                                              printable(options.lost)));
  }
  std::set<ObjectKey> left;
  for (const inquiry::OnlyCopy& copy : *copies) left.insert(copy.claim);
  auto places = choose_claim_places(session, *cluster, left);
  if (!places) return places.error();
  for (const inquiry::OnlyCopy& copy : *copies) {
    Status s = restore_lost_claim(session, options, copy, places->at(copy.claim));
    if (session.interrupted()) return Error(Code::kTimeout, "interrupted");
    if (s) {
      left.erase(copy.claim);
      continue;
    }
    std::string title = SavedClaim{copy.claim.ns, copy.claim.name}.title() + ": ";
    std::string why =
        s.error().message.substr(s.error().message.starts_with(title) ? title.size() : 0);
    options.progress(printable(title + "FAILED: " + why), "");
  }
  for (const Object& claim : cluster->claims) {
    if (places->contains(claim.key()) && !left.contains(claim.key()))
      delete_stranded_pods(session, cluster->users_of(claim), options.lost);
  }
  if (left.empty()) return {};
  return Error(
      Code::kConflict,
      fmt::format("{} of {} claims couldn't be restored; the same command continues with them",
                  left.size(), copies->size()));
}

}  // namespace kubus::machine::commands
