// The annotations that the store sets when a workload changes. No write can set them back.
#pragma once

#include <array>
#include <string_view>

#include "services/common/kinds/cron/schedule.h"

namespace kubus::pods {

// Counts the templates of a DaemonSet. Older clients know rollouts by it.
inline constexpr std::string_view kTemplateGeneration = "deprecated.daemonset.template.generation";

inline constexpr std::array kStamps{kTemplateGeneration, cron::kChangedAt, cron::kFormerChangedAt};

}  // namespace kubus::pods
