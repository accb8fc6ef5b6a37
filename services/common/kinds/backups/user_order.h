// What a user orders from a machine that has a destination of backups. Pure.
//
// The order is in the `connect` to persistentvolumeclaims/backups, so the store authorizes it and
// the audit records it. Its `container` names the machine. Without one, the store lists the
// machines in the continue token. The stream has BackupAnswers on kOut, framed as in job.h.
//
// The StreamCommand has the uid of the namespace. For a restore, a comma and the uid of the
// source's namespace follow.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "schemas/bus/user_backups_generated.h"
#include "schemas/lib/base/result.h"

namespace kubus::backups {

struct ClaimName {
  std::string ns = {}, name = {};
};
// Reads "NAMESPACE/CLAIM", or "CLAIM" in `ns`.
Result<ClaimName> parse_claim_name(std::string_view text, const std::string& ns);

struct UserOrder {
  // kReplace is a restore that sets the present files aside.
  enum class Action : uint8_t { kSave, kList, kFiles, kAllFiles, kFetch, kRestore, kReplace };
  Action action = Action::kList;
  std::string claim = {};   // "": all, but only for kSave and kList
  std::string backup = {};  // for the other actions
  std::string path = {};    // from the root of the claim; "": the root
  ClaimName source = {};    // of a restore, in place of a path: the claim that the backup has saved

  bool restores() const { return action == Action::kRestore || action == Action::kReplace; }
  // Returns the `command` of the connect. The claim is its name.
  std::vector<std::string> words() const;
  // The reverse. Only the last word of a valid order has slashes, and a path stays within the
  // claim.
  static Result<UserOrder> parse(const std::string& claim, const std::vector<std::string>& words);
};

std::string message_of(const wire::BackupAnswerT& answer);
// Takes a result of take_message().
Result<wire::BackupAnswerT> parse_answer(std::string_view message);

}  // namespace kubus::backups
