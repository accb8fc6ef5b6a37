#include "services/store/state/context.h"

namespace kubus::store {

bool StateContext::must_jump() const {
  if (jump_due.empty()) return false;
  auto done = tables.peek(Keyspace::kMeta, kMetaJumped, latest.number);
  return !done || as_text(*done) != jump_due;
}

void StateContext::scrub_files(Revision to) {
  journal->scrub(to, Revision(tables.applied().revision));
  if (Status s = engine->scrub(); !s)
    ports.log.error("removed values may remain in the tables' file: " + s.error().message);
}

}  // namespace kubus::store
