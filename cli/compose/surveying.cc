#include "cli/compose/surveying.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/compose/machines.h"
#include "cli/compose/selecting.h"
#include "cli/compose/service.h"
#include "services/common/kinds/confinement/confinement.h"

namespace kubus::cli::compose {
namespace {

// A project exists while its workloads or claims do.
Format format_for_new_services(const Place& place, std::vector<Object> objects) {
  std::erase_if(objects, [&](const Object& o) { return o.label(kProjectLabel) != place.project; });
  auto is_new = [](const Object& o) { return format_in(fields_in(o)) >= Format::kNewProject; };
  return objects.empty() || std::ranges::any_of(objects, is_new) ? Format::kNewProject
                                                                 : Format::kLikeDocker;
}

// The first project gives its claim the volume's name, and each other one adds its own name.
Status choose_claim(const std::string& key, const Node& definition,
                    const std::vector<Object>& claims, Project* project) {
  ClusterFacts& facts = project->facts;
  const std::string plain = object_name(key);
  const std::string own = plain + "." + project->name;
  auto mounts = [&](const std::string& name) {
    return std::ranges::any_of(facts.workloads, [&](const auto& workload) {
      return sources_of(workload.second).contains({"PersistentVolumeClaim", name});
    });
  };
  if (mounts(own) || std::ranges::count(claims, own, &Object::name) > 0) {
    facts.claims[key] = own;
    return {};
  }
  auto taken = std::ranges::find(claims, plain, &Object::name);
  const std::string owner(taken == claims.end() ? "" : taken->label(kProjectLabel).value_or(""));
  if (owner.empty() || owner == project->name) return {};
  const std::string choice = fmt::format(
      "{0}: the claim {1} belongs to the project {2}. Write `external: true` to share it, or "
      "`name: "
      "{3}-{1}` for an empty one",
      definition.place(), plain, owner, project->name);
  if (mounts(plain)) {
    project->report.note(choice + "; until then both projects use the same files");
    return {};
  }
  if (facts.format < Format::kNewProject) return Error(Code::kConflict, choice);
  project->report.note(definition,
                       fmt::format("the project {} has a volume {} too, so this one gets the claim "
                                   "{}; `external: true` would share the other",
                                   owner, key, own));
  facts.claims[key] = own;
  return {};
}

}  // namespace

Status read_cluster_facts(Session& session, const Place& place, Project* project) {
  auto objects = workloads_of(session, place);
  if (!objects && objects.error().code == Code::kForbidden)
    return Error(Code::kForbidden,
                 objects.error().message + "\n  name a namespace of yours with -n");
  if (!objects) return objects.error();
  ClusterFacts& facts = project->facts;
  for (const Object& workload : *objects) {
    if (!workload.annotation(kFormatAnnotation)) project->earlier_services.emplace(workload.name());
    facts.workloads[std::string(workload.name())] = fields_in(workload);
  }
  auto page =
      session.list_all(schema::builtin_kind("", "persistentvolumeclaims"), place.ns, "", "");
  if (!page && page.error().code != Code::kForbidden) return page.error();
  const std::vector<Object> claims = page ? page->items : std::vector<Object>();
  std::ranges::remove_copy_if(claims, std::back_inserter(*objects), &Object::terminating);
  facts.format = format_for_new_services(place, *std::move(objects));
  const auto ns = session.get({&schema::builtin_kind("", "namespaces"), "", place.ns});
  facts.is_elsewhere =
      is_elsewhere(session) || (ns && confinement::binds(*ns, confinement::Rule::kMachine));
  facts.former_folders = former_folders(session, place);
  const Node* volumes = project->root.find("volumes");
  if (volumes == nullptr) return {};
  for (const auto& [key, definition] : volumes->members) {
    // Docker also shares a volume with a `name` between projects.
    if (is_external(definition) || definition.find("name") != nullptr || !is_claim(definition))
      continue;
    if (Status s = choose_claim(key, definition, claims, project); !s) return s;
  }
  return {};
}

}  // namespace kubus::cli::compose
