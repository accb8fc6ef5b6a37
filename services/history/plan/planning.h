// The steps of a plan that need the real cluster and the user's rights. They block.
#pragma once

#include <functional>

#include "services/history/inquiry/source.h"
#include "services/history/plan/answer.h"
#include "services/history/plan/question.h"

namespace kubus::plan {

// Gets a question that is no undo. In it, a Secret's unchanged values are concealed as in a
// snapshot, and its new ones are another placeholder.
using Rehearse = std::function<Result<Answer>(const Question&)>;

// Turns an undo into operations, and sends the user's writes as one atomic dry run. That authorizes
// them, and is all that webhooks and admission subscribers see. Then calls `rehearse`, unless the
// store refused: a refusal is an answer. An export has no dry run.
// Errors: those of `rehearse`, and those of the source that say nothing about the change.
Result<Answer> make_plan(inquiry::Source& source, Question question, bool exported,
                         const Rehearse& rehearse);

}  // namespace kubus::plan
