// The process that executes one order of a user. Its calls run the session's loop.
#pragma once

#include <string>

#include "agents/machine/backups/volumes.h"
#include "agents/machine/state/user_backups.h"
#include "services/common/kinds/backups/user_order.h"

namespace kubus::machine {

struct UserTask {
  Session& session;
  backups::UserOrder order;
  Object ns;                      // whose backups the store has authorized the order to use
  const BackupDestination& root;  // has root's backups
  const BackupDestination& own;   // the namespace's folder in it

  // Blocks while the user doesn't read. Interrupts the session if the user has gone.
  void send(const wire::BackupAnswerT& answer) const;
};

// kConflict: another namespace has that name by now.
Result<Object> same_namespace(Session& session, std::string_view name, std::string_view uid);

struct ReadableClaim {
  std::string backup;
  const BackupDestination* destination;
  BackupKey key;
  SavedClaim saved;
};
// Returns the files of that claim of `task.ns` in the order's backup.
Result<ReadableClaim> find_readable(const UserTask& task, const std::string& claim);

// Executes the order, and sends its result. See serve_user_order().
Status run_user_worker(const Layout& layout, const std::string& order);
Status save_for_user(const UserTask& task);
// `target`: the namespace of the claim that gets the files.
Status restore_for_user(const UserTask& task, const Object& target);
// Executes all other orders.
Status read_for_user(const UserTask& task);

}  // namespace kubus::machine
