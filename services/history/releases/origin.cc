#include "services/history/releases/origin.h"

#include <array>

#include "bus/kit/request_group.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/history/inquiry/people.h"
#include "services/history/undo/request.h"

namespace kubus::releases {

Tool tool_of(const kit::EventView& change) {
  inquiry::GitOpsTool gitops = inquiry::gitops_tool_of(change);
  if (gitops == inquiry::GitOpsTool::kArgoCd) return Tool::kArgoCd;
  if (gitops != inquiry::GitOpsTool::kNone) return Tool::kFlux;
  if (undo::made_by_helm(change)) return Tool::kHelm;
  if (undo::undone_by(change)) return Tool::kUndo;
  std::string_view group = kit::group_of(text_of(change->request_id()));
  if (group.find(kit::kSlowGroupPrefix) != group.npos) return Tool::kCompose;
  std::string_view client = text_of(change->source());
  if (client.find(" kubectl") != client.npos) return Tool::kKubectl;
  bool on_machine = client.empty() && inquiry::by_person(change);
  if (on_machine || client.find(" kubus") != client.npos) return Tool::kKubus;
  return Tool::kApi;
}

std::string_view name_of(Tool tool) {
  constexpr std::array kNames{"api",  "kubus", "compose", "kubectl",
                              "undo", "helm",  "flux",    "argocd"};
  return kNames.at(static_cast<size_t>(tool));
}

}  // namespace kubus::releases
