#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>

#include "agents/machine/backups/report.h"
#include "agents/machine/session/waiting.h"
#include "agents/machine/user_backups/rules.h"
#include "agents/machine/user_backups/worker.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/replaced.h"
#include "services/common/kinds/backups/in_use.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::machine {
namespace {

void send_line(const UserTask& task, const std::string& line) {
  fmt::print(stderr, "{}\n", line);
  wire::BackupAnswerT answer;
  answer.line = without_destination(line);
  task.send(answer);
}

// Returns the id of a new snapshot of the claim. It is a manual one, so only a person deletes it,
// and the pool refuses it if it could take the room of other claims.
Result<std::string> set_aside_in_snapshot(const UserTask& task, const Object& claim) {
  constexpr std::chrono::minutes kMaxWait{2};
  boost::json::object manifest = snapshots::new_snapshot(claim.name(), snapshots::Reason::kManual);
  make_object(manifest, "spec")["note"] = "before the restore of " + task.order.backup;
  auto cluster = open_as_cluster(task.session.layout());
  auto request =
      cluster ? kit::create_request(snapshots::kind(), claim.ns(), manifest, {}) : cluster.error();
  auto answer = request ? (*cluster)->call(*std::move(request)) : request.error();
  auto created = answer ? inquiry::object_in(*answer, snapshots::kind(), answer->outcome().object())
                        : answer.error();
  if (!created) return created.error();
  snapshots::Snapshot last(*created);
  (void)await_object(**cluster, created->key(), Deadline(**cluster, kMaxWait),
                     [&](const Object& now) {
                       if (now) last = snapshots::Snapshot(now);
                       return !now || last.phase != snapshots::Phase::kPending;
                     });
  if (last.phase == snapshots::Phase::kReady) {
    send_line(task, fmt::format("localsnapshot/{0} has the present files; `kubus volume revert {1} "
                                "--to {0} -n {2}` brings them back",
                                created->name(), claim.name(), claim.ns()));
    return last.id;
  }
  if (last.phase == snapshots::Phase::kPending)
    return Error(Code::kTimeout, "its node hasn't taken localsnapshot/" + created->key().name);
  (void)(*cluster)->call(kit::delete_request(created->key(), std::nullopt, {}));
  return Error(Code::kConflict, last.message);
}

// The claim's quota doesn't limit a restore on every node. Its own files have been there before.
Status check_files_fit(const UserTask& task, const ReadableClaim& from, const Object& claim) {
  constexpr int64_t kMiB = 1 << 20;
  if (from.key.has_saved(claim, from.saved)) return {};
  std::string text;
  Status s = Repositories::read(task.session, *from.destination, from.saved.repository, from.key,
                                {"stats", "--json", from.saved.snapshot},
                                [&](std::string_view bytes) { text += bytes; });
  if (!s) return s;
  boost::system::error_code ignored;
  const int64_t bytes = number_in(boost::json::parse(text, ignored), "total_size");
  if (bytes <= storage::requested(claim).units()) return {};
  return Error(Code::kTooLarge, fmt::format("the backup's files need a claim of at least {}Mi",
                                            (bytes + kMiB - 1) / kMiB));
}

// Checks what would otherwise fail only after the snapshot, and then takes it.
Result<UserRestore> prepare_user_restore(const UserTask& task, const ReadableClaim& from,
                                         const Object& target) {
  auto cluster = read_storage(task.session, std::string(target.name()));
  if (!cluster) return cluster.error();
  // After the claims, so that none is of a later namespace with that name.
  if (auto ns = same_namespace(task.session, target.name(), target.uid()); !ns) return ns.error();
  const auto claim = std::ranges::find(cluster->claims, task.order.claim, &Object::name);
  if (claim == cluster->claims.end())
    return Error(Code::kNotFound, "the claim doesn't exist; create it first, without its Pods");
  if (Status s = check_files_fit(task, from, *claim); !s) return s.error();
  UserRestore out{std::string(claim->uid())};
  const Object volume = cluster->volume_of(*claim);
  if (task.order.action != backups::UserOrder::Action::kReplace || !storage::is_pooled(volume) ||
      !volume.annotation(storage::kDirectoryCreated))
    return out;
  if (const std::vector<Object> users = cluster->users_of(*claim); !users.empty())
    return backups::claim_in_use(users);
  auto node = cluster->node_of(*claim);
  if (Status s = node ? cluster->check_node(*node) : node.error(); !s) return s.error();
  auto snapshot = set_aside_in_snapshot(task, *claim);
  if (!snapshot) {
    return Error(snapshot.error().code,
                 "no snapshot can keep its present files: " + snapshot.error().message);
  }
  out.kept_in = *std::move(snapshot);
  return out;
}

}  // namespace

// Unlike root's restore, it holds no backup, or users could keep any number of them.
Status restore_for_user(const UserTask& task, const Object& target) {
  auto from = find_readable(task, task.order.source.name);
  if (!from) return from.error();
  if (!KUBUS_HOLDS(task.session.host().ports().log, from->saved.ns == task.order.source.ns))
    return Error(Code::kInternal, "the backup is of another namespace");
  RestoreOptions options{.backup = from->backup,
                         .ns = std::string(target.name()),
                         .claim = task.order.claim,
                         .nodes = {},
                         .replace = task.order.action == backups::UserOrder::Action::kReplace};
  auto user = prepare_user_restore(task, *from, target);
  if (user) options.user = *user;
  auto done = user
                  ? restore_claim(task.session, *from->destination, from->key, from->saved, options)
                  : user.error();
  const std::string title = SavedClaim{options.ns, options.claim}.title() + ": ";
  if (!done) {
    return Error(done.error().code, title + replaced(done.error().message, "--partial",
                                                     "root's `kubus restore --partial`"));
  }
  send_line(task, title + *done);
  return {};
}

}  // namespace kubus::machine
