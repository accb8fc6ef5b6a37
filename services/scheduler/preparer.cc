#include "services/scheduler/preparer.h"

#include "services/scheduler/binder.h"

namespace kubus::scheduler {

struct Preparer::Step {
  Decision decision;
  Assignment assignment;
  kit::Fence fence;
  kit::Cause cause;
  size_t next = 0;  // plugin
};

void Preparer::prepare(Decision decision, const Assignment& assignment, const kit::Fence& fence) {
  auto step = std::make_shared<Step>(Step{std::move(decision), assignment, fence, {}});
  step->cause = cause_of(step->decision);
  run(step);
}

void Preparer::run(const std::shared_ptr<Step>& step) {
  while (step->next < profile_.plugins.size()) {
    Plugin& plugin = *profile_.plugins[step->next++].plugin;
    if (!plugin.claims(*step->assignment.demand)) continue;
    StepContext context{ports_, client_, step->fence, step->cause};
    return plugin.before_binding(step->assignment, context,
                                 lifetime_.bind([this, step](const Status& status) {
                                   status ? run(step) : done_(step->decision, step->fence, status);
                                 }));
  }
  done_(step->decision, step->fence, {});
}

}  // namespace kubus::scheduler
