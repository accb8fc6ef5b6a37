#include "services/history/undo/images.h"

#include <fmt/format.h>

#include <map>
#include <optional>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/images/uses.h"
#include "services/history/inquiry/events.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/references/references.h"

namespace kubus::undo {
namespace {

// Returns the images that the steps create, and whose files are still there.
std::vector<Object> returning_images(inquiry::Source& source, std::vector<UndoStep>* steps) {
  std::vector<Object> out;
  for (UndoStep& step : *steps) {
    if (step.action != UndoStep::Action::kCreate || *step.key.kind != pushed::kind()) continue;
    auto deletion = inquiry::versions_of(source, step.key, {.limit = 1});
    if (deletion && !deletion->empty() &&
        std::chrono::nanoseconds(source.now_ns() - deletion->front()->time()) >
            pushed::kWaitingTime) {
      step = lost_step(step.key, "the nodes kept its files for only a day; push it again");
    } else if (auto bytes = codec::from_value(pushed::kind(), step.body, nullptr)) {
      out.push_back(Object::trusted(pushed::kind(), Payload(*std::move(bytes))));
    }
  }
  return out;
}

}  // namespace

Status note_lost_images(inquiry::Source& source, std::vector<UndoStep>* steps) {
  const std::vector<Object> returning = returning_images(source, steps);
  std::map<std::string, Result<std::vector<Object>>> present;  // by namespace
  for (UndoStep& step : *steps) {
    // The ReplicaSets that return are the history of rollouts, which starts no Pods.
    if (step.action == UndoStep::Action::kNothing || !step.body.is_object() ||
        step.key.kind->builtin_resource() == "replicasets")
      continue;
    for (const auto& [field, image] : pushed::fields_with_host(
             references::pod_spec_of(*step.key.kind, step.body.get_object()))) {
      auto named = pushed::parse_reference(image);
      if (!named || pushed::find(returning, *named)) continue;
      if (!present.contains(named->ns))
        present.emplace(
            named->ns, inquiry::read_objects(source, {&pushed::kind(), named->ns, {}}, "", "", {}));
      const auto& images = present.at(named->ns);
      if (!images && images.error().code != Code::kForbidden) return images.error();
      if (!images || pushed::find(*images, *named)) continue;
      step.lost = true;
      step.note = fmt::format("its image {} is gone, so its Pods wait until you push it", image);
    }
  }
  return {};
}

}  // namespace kubus::undo
