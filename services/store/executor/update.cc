#include "services/store/executor/write.h"

namespace kubus::store {

Status run_update(Scope& s) {
  auto body = body_kind(*s.kind, s.subresource);
  if (!body) return body.error();
  auto value = decode_and_judge(s, **body);
  if (!value) return value.error();
  if (s.op.precondition_revision() == 0) {
    Status st = kinds::check_revision_given(**body, value->get_object());
    if (!st) return st;
  }
  Draft draft(s.memory);
  if (Status st = load(s, &draft); !st) return st;
  draft.now = *std::move(value);
  return change_object(s, &draft);
}

}  // namespace kubus::store
