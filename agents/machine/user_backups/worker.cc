#include "agents/machine/user_backups/worker.h"

#include <fcntl.h>

#include <cstdio>

#include "agents/machine/backups/names.h"
#include "agents/machine/settings/local_settings.h"
#include "agents/machine/user_backups/rules.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

constexpr int kAnswerDescriptor = 3;

Status execute_user_order(const Layout& layout, const std::string& text) {
  std::string_view rest = text;
  auto next = [&] { return std::string(take_until(&rest, '/')); };
  const std::string name = next(), uids = next(), claim = next();
  auto order = backups::UserOrder::parse(claim, {next(), next(), std::string(rest)});
  if (!order) return order.error();
  auto local = read_local_settings(layout);
  if (!local) return local.error();
  auto session = Session::open(layout);
  if (!session) return session.error();
  std::string_view source_uid = uids;
  auto target = same_namespace(**session, name, take_until(&source_uid, ','));
  auto ns = target && order->restores() ? same_namespace(**session, order->source.ns, source_uid)
                                        : target;
  if (!ns) return ns.error();
  auto root = BackupDestination::open(
      **session, local->schedule ? local->schedule->destination : local->config.backup_destination);
  if (!root) return root.error();
  auto own = BackupDestination::open(**session, root->path(users_folder(ns->name(), ns->uid())));
  if (!own) return own.error();
  const UserTask task{**session, *order, *ns, *root, *own};
  if (order->action == backups::UserOrder::Action::kSave) return save_for_user(task);
  return order->restores() ? restore_for_user(task, *target) : read_for_user(task);
}

}  // namespace

void UserTask::send(const wire::BackupAnswerT& answer) const {
  if (!write_all(kAnswerDescriptor, backups::message_of(answer))) session.interrupt();
}

Result<Object> same_namespace(Session& session, std::string_view name, std::string_view uid) {
  auto ns = session.get({&schema::builtin_kind("", "namespaces"), "", std::string(name)});
  if (ns && ns->uid() != uid) return Error(Code::kConflict, "the namespace was deleted meanwhile");
  return ns;
}

Status run_user_worker(const Layout& layout, const std::string& order) {
  ::fcntl(kAnswerDescriptor, F_SETFD, FD_CLOEXEC);
  wire::BackupAnswerT answer;
  // The first answer shows that the machine was reached.
  if (!write_all(kAnswerDescriptor, backups::message_of(answer))) return errno_error("the stream");
  Status result = execute_user_order(layout, order);
  answer.last = true;
  if (!result) {
    // The client leaves after the last answer, and this process is then killed.
    std::fprintf(stderr, "error: %s\n", result.error().message.c_str());
    answer.reason = status_reason(result.error().code);
    answer.error = without_destination(result.error().message);
  }
  (void)write_all(kAnswerDescriptor, backups::message_of(answer));
  return {};
}

}  // namespace kubus::machine
