// The answers of the history's routes. They block, and run on a thread of the Pool.
#pragma once

#include <boost/json/object.hpp>

#include "bus/kit/feed.h"
#include "services/common/kinds/test_requests/test_requests.h"
#include "services/gateway/history/parameters.h"
#include "services/history/kept/collector.h"
#include "services/history/plan/planning.h"

namespace kubus::gateway::history {

struct Question {
  inquiry::Source& source;
  const Arguments& arguments;
  inquiry::Notes* notes;
  kept::Fetch fetch = {};        // null: there are no nodes to ask
  plan::Rehearse rehearse = {};  // null: there are no plans
  bool on_replay = false;
  // Executes an order that has been checked; null: there are no nodes.
  std::function<Result<boost::json::object>(const test_requests::Order&)> test = {};
};
using Answer = Result<boost::json::object>;

Answer answer_range(const Question& question);
Answer answer_versions(const Question& question);
Answer answer_blame(const Question& question);
Answer answer_state(const Question& question);
Answer answer_table(const Question& question);
Answer answer_diff(const Question& question);
Answer answer_causes(const Question& question);
Answer answer_diagnosis(const Question& question);
Answer answer_graph(const Question& question);
Answer answer_releases(const Question& question);
Answer answer_undo(const Question& question);
Answer answer_plan(const Question& question);

// Returns an event as every route shows it. `before`: the version that it modified, if it is known.
boost::json::object shown_event(const kit::EventView& event, const Object& before,
                                bool with_object);

}  // namespace kubus::gateway::history
