#include "agents/machine/backups/retention.h"

#include "agents/machine/backups/names.h"
#include "agents/machine/backups/report.h"
#include "agents/machine/backups/retention_plan.h"
#include "services/common/kinds/backups/restores.h"

namespace kubus::machine {
namespace {

Result<PastRestores> read_past_restores(Session& session) {
  auto system = session.get(backups::system_namespace());
  if (!system) return system.error();
  return PastRestores{
      .objects_at = backups::restored_at(*system),
      .files_at = backups::restored_at(*system, backups::kFilesRestoredAt),
      .files_from = std::string(system->annotation(backups::kFilesRestoredFrom).value_or(""))};
}

// Reads the cluster's record only now, because a restore may have begun during the backup.
Result<RetentionFacts> read_retention_facts(const Retention& r) {
  auto restores = read_past_restores(r.session);
  if (!restores) return restores.error();
  return RetentionFacts{.cluster = r.cluster,
                        .saved = r.saved,
                        .keep = r.keep,
                        .damaged = r.ledger.damaged,
                        .restores = *std::move(restores),
                        .now = r.session.host().ports().clock.wall_seconds()};
}

Status delete_at_destination(const Retention& r, const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    auto deleted = r.destination.run({"deletefile", r.destination.path(name)});
    if (!deleted) return deleted.error();
  }
  return {};
}

}  // namespace

Status hold_backup(Session& session, const std::string& archive) {
  auto past = read_past_restores(session);
  if (!past) return past.error();
  PastRestores now =
      with_restored_files(*past, archive, session.host().ports().clock.wall_seconds());
  return annotate_system(session.layout(),
                         {{backups::kFilesRestoredFrom, now.files_from},
                          {backups::kFilesRestoredAt, codec::format_time(now.files_at)}});
}

Status delete_old_archives(const Retention& r, const std::vector<std::string>& files,
                           bool counts_them) {
  auto facts = read_retention_facts(r);
  if (!facts) return facts.error();
  if (!counts_them) facts->keep = 0;
  return delete_at_destination(r, plan_archives(*facts, files));
}

// The archives go first, so none remains without its files.
Status delete_old_volumes(const Retention& r, const BackupManifests& manifests,
                          const BackupKeys& keys, Repositories& repositories) {
  auto facts = read_retention_facts(r);
  if (!facts) return facts.error();
  const VolumePlan plan = plan_volumes(*facts, manifests, repositories.all());
  for (const std::string& archive : plan.archives) {
    if (Status s = delete_at_destination(r, {archive, manifest_name(archive)}); !s) return s;
  }
  Status first;
  auto note = [&](const std::string& repository, const Status& s) {
    if (!s && first) first = Error(s.error().code, repository + ": " + s.error().message);
  };
  for (const std::string& repository : plan.unused) {
    if (!r.session.interrupted()) note(repository, repositories.remove(repository));
  }
  for (const auto& [repository, pruning] : plan.pruning) {
    const BackupKey* key = find_backup_key(keys, pruning.key_id);
    if (key != nullptr && !r.session.interrupted())
      note(repository, repositories.keep_only(repository, *key, pruning.tags));
  }
  return first;
}

}  // namespace kubus::machine
