// The messages of a Release. They are for people, and no decision depends on them. Pure.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "services/history/releasing/plan.h"

namespace kubus::releasing::text {

// Continues "it waits until".
inline std::string goal(const Step& step) {
  if (step.action == Action::Snapshot) return step.title + " has a snapshot";
  if (step.action == Action::AwaitEnd) return step.title + " is gone";
  if (step.action == Action::AwaitContainer) return step.title + " has started again";
  if (step.readiness == wire::Readiness::Completed) return step.title + " has completed";
  return step.title + (step.readiness == wire::Readiness::Healthy ? " is healthy" : " has started");
}

inline std::string waiting(const Step& step) {
  return "it waits until " + goal(step);
}

inline std::string done(const Step& step) {
  if (step.action != Action::Write) return goal(step);
  if (starts_job(step)) return "it has started " + step.title;
  const bool deletes = std::ranges::all_of(
      step.operations, [](const auto& op) { return op->verb == wire::Verb::Delete; });
  return fmt::format("it has {} {}", deletes ? "deleted" : "applied", step.title);
}

// `why` can name what readers of the Release may not see.
inline std::string failure(const Step& step, std::string_view why) {
  std::string out = "it can't go on until " + goal(step);
  if (step.action == Action::Write) out = "the change of " + step.title + " was refused";
  return step.is_public && !why.empty() ? fmt::format("{}: {}", out, why) : out;
}

inline std::string steps_done(size_t done, size_t all) {
  return fmt::format("after {} of its {} steps", done, all);
}

}  // namespace kubus::releasing::text
