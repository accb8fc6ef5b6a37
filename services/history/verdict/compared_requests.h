// The part of a verdict that compares requests: those of new Pods with those of old ones, and those
// after the rollouts with those before the change. Pure.
#pragma once

#include <optional>
#include <vector>

#include "services/history/verdict/samples.h"

namespace kubus::verdict {

// Returns a verdict for each way in which the rule's requests fail more than before.
std::vector<Verdict> judge_requests(const Facts& facts, const RuleName& name,
                                    const RuleSamples& samples);

// Returns a verdict if the watch has ended while no new Pod has got ready, and the old Pods have
// failed since the change, as after a migration at a new Pod's start.
std::optional<Verdict> judge_old_pods(const Facts& facts, const RuleName& name,
                                      const RuleSamples& samples);

// Names the watched rules in that namespace which had requests before the change, and hardly
// errors.
std::set<std::string> sound_rules(const Facts& facts, const std::string& ns);

}  // namespace kubus::verdict
