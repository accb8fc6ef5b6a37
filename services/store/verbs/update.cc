#include "services/store/kinds/kinds.h"
#include "services/store/operation/input.h"
#include "services/store/verbs/verbs.h"
#include "services/store/write/write.h"

namespace kubus::store {

Step run_update(Scope& s) {
  auto body = body_kind(*s.kind, s.subresource);
  if (!body) return body.error();
  auto value = decode_and_judge(s, **body);
  if (!value) return value.error();
  if (s.op.precondition_revision() == 0) {
    Status st = kinds::check_revision_given(**body, value->get_object());
    if (!st) return st;
  }
  Draft draft(s.memory);
  if (Step st = load(s, &draft); !st) return st;
  draft.now = *std::move(value);
  return write_proposed(s, &draft);
}

}  // namespace kubus::store
