#include "cli/compose/invocation.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "cli/compose/building.h"
#include "cli/compose/machines.h"
#include "cli/compose/ports.h"
#include "cli/compose/release.h"
#include "cli/compose/selecting.h"
#include "services/common/host/os/files.h"

namespace kubus::cli::compose {
namespace {

constexpr std::chrono::seconds kMaxPlanWait{30};  // for objects that are terminating

}  // namespace

void add_project_options(Options* options) {
  options->text("project-name,p", "NAME",
                "Name of the Compose project (default: of the file or its directory)");
  options->list("profile", "NAME", "Also start the Compose services with this profile");
  options->text("env-file", "FILE", "File with variables (default: .env beside the Compose file)");
  options->flag("build", "Also build for Compose services that run an imported image");
  options->text("builder", "NAME", "docker, podman or buildah (default: the first that works)");
  options->flag("remove-orphans", "Delete services that the Compose file no longer has");
}

Result<Project> read_project(const OptionValues& o, std::vector<std::string> files) {
  return read_project({.files = std::move(files),
                       .profiles = o.list("profile"),
                       .name = o.text("project-name"),
                       .env_file = o.text("env-file")});
}

Place place_of(const Project& project, const OptionValues& o) {
  return {project.name, o.given("namespace") ? o.text("namespace") : project.name,
          external_objects(project)};
}

Result<Translation> translation_of(const Project& project) {
  Report report;
  Translation out = translate(project, &report);
  for (const std::string& note : report.notes()) std::fprintf(stderr, "%s\n", note.c_str());
  if (report.errors().empty()) return out;
  std::vector<Cause> all;
  for (const std::string& error : report.errors()) all.push_back({"", error, ""});
  if (all.size() == 1) return Error(Code::kBadRequest, all[0].message);
  std::string summary = std::to_string(all.size()) + " problems, nothing was sent:";
  return Error(Code::kBadRequest, summary, std::move(all));
}

Result<Translation> translation_for(Session& session, const OptionValues& o, Project project,
                                    const std::vector<std::string>& services) {
  Place place = place_of(project, o);
  auto running = workloads_of(session, place);
  if (!running && running.error().code == Code::kForbidden)
    return Error(Code::kForbidden,
                 running.error().message + "\n  name a namespace of yours with -n");
  if (!running) return running.error();
  for (const Object& workload : *running) {
    if (!workload.annotation(kFormatAnnotation)) project.earlier_services.emplace(workload.name());
  }
  auto all = translation_of(project);
  if (!all) return all;
  Translation out = only(*std::move(all), services, true);
  if (Status s = check_paths(session, place, out); !s) return s.error();
  if (Status s =
          check_ports(session, out, {{}, {}, place.ns, place.project, o.flag("remove-orphans")});
      !s)
    return s.error();
  return out;
}

bool names_compose_file(const OptionValues& o) {
  constexpr size_t kMaxBytes = 16 << 20;
  std::error_code code;
  // Only a regular file has a size, and can be read twice.
  if (o.list("filename").empty() ||
      std::filesystem::file_size(o.list("filename")[0], code) > kMaxBytes)
    return false;
  auto text = read_file(o.list("filename")[0]);
  if (!text) return false;
  auto documents = parse_nodes(*text, "");
  return documents && !documents->empty() && documents->front().find("services") != nullptr &&
         documents->front().find("kind") == nullptr;
}

Result<std::vector<ApplyStep>> planned_steps(const Invocation& call, Session& session) {
  const OptionValues& o = call.options;
  if (!call.words.empty())
    return Error(Code::kBadRequest, "name each Compose file with -f; a plan is for all services");
  auto project = read_project(o, o.list("filename"));
  if (!project) return project.error();
  Place place = place_of(*project, o);
  auto translation = translation_for(session, o, *project, {});
  if (!translation) return translation.error();
  BuildOptions build{BuildOptions::Purpose::kPlan, place.ns, o.text("builder"), o.flag("build")};
  if (Status s = build_images(call, session, build, &*translation); !s) return s.error();
  auto steps =
      release_steps(session, place, *translation, {.remove_orphans = o.flag("remove-orphans")},
                    Deadline(session, kMaxPlanWait));
  if (!steps) return steps.error();
  return trial_steps(*steps);
}

}  // namespace kubus::cli::compose
