// Re-encrypts the bodies of confidential kinds with the newest key. The reply has the current
// progress; the work continues in the background, and later requests return its state.
#include "services/store/operation/scope.h"
#include "services/store/verbs/verbs.h"

namespace kubus::store {

Status run_rekey(Scope& s) {
  auto progress = s.env.state.re_encrypt();
  if (!progress) return progress.error();
  s.out->revision = s.view().revision();
  s.out->count = progress->changed;
  s.out->remaining = progress->left;
  s.out->continue_token = progress->done ? "" : "more";
  return {};
}

}  // namespace kubus::store
