#include "cli/compose/invocation.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "cli/compose/admission.h"
#include "cli/compose/building.h"
#include "cli/compose/carrying.h"
#include "cli/compose/machines.h"
#include "cli/compose/origin.h"
#include "cli/compose/ports.h"
#include "cli/compose/pulling.h"
#include "cli/compose/release.h"
#include "cli/compose/selecting.h"
#include "cli/compose/surveying.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/nearest.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::cli::compose {
namespace {

constexpr std::chrono::seconds kMaxPlanWait{30};  // for objects that are terminating

Status create_namespace(const Invocation& call, Session& session, const Place& place) {
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto step = namespace_step(session, place, Deadline(session, *timeout));
  if (!step) return step.error();
  if (const std::optional<ApplyStep>& missing = *step) {
    if (auto sent = send_step(session, *missing, false); !sent) return sent.error();
    std::printf("namespace/%s created\n", place.ns.c_str());
  }
  return {};
}

// The role `edit` can't read classes, so its names are only compared with the built-in ones.
Status check_class(Session& session, const std::string& name) {
  auto found = session.get({&schema::builtin_kind("storage.k8s.io", "storageclasses"), "", name});
  if (found) return {};
  const std::string similar = nearest_word(name, {"local", std::string(storage::kSnapshotClass)});
  const bool is_mistyped = !similar.empty() && similar != name;
  if (found.error().code == Code::kForbidden) {
    if (!is_mistyped) return {};
    return Error(Code::kInvalid, fmt::format("x-kubus-class: \"{}\" is no built-in class{} If the "
                                             "cluster has that class, create the claim yourself",
                                             name, did_you_mean(similar)));
  }
  if (found.error().code != Code::kNotFound) return found.error();
  std::string remedy = "; `kubus get storageclasses` lists them";
  if (is_mistyped) remedy = did_you_mean(similar);
  if (name == storage::kSnapshotClass)
    remedy = "; give a node a pool with `kubus up --restart --pool SIZE`";
  return Error(Code::kInvalid,
               fmt::format("x-kubus-class: the cluster has no class \"{}\"{}", name, remedy));
}

// A claim of an unknown class gets no volume, and its class can't be corrected.
Status check_classes(Session& session, const Place& place, const Translation& draft) {
  for (const boost::json::value& object : draft.shared) {
    const std::string name = string_in(value_in(object, "spec"), "storageClassName");
    if (name.empty()) continue;
    auto claim = session.get(key_in(place, object.as_object()));
    if (claim && storage::class_of_claim(*claim) == name) continue;
    if (Status s = check_class(session, name); !s) return s;
  }
  return {};
}

Status find_images_for(const Invocation& call, Session& session, const Translation& draft,
                       const PullOptions& options, Project* project) {
  const Place place = place_of(*project, call.options);
  if (options.purpose == PullOptions::Purpose::kReadOnly)
    return find_images(call, session, place, draft, options, Deadline(session, kMaxPlanWait),
                       project);
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  if (Status s = create_namespace(call, session, place); !s) return s;
  return find_images(call, session, place, draft, options, Deadline(session, *timeout), project);
}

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

Result<Translation> draft_of(const Project& project) {
  Report report;
  Translation out = translate(project, &report);
  return report.errors().empty() ? out : translation_of(project);
}

Status build_for(BuildOptions::Purpose purpose, const Invocation& call, Session& session,
                 const Place& place, Translation* draft) {
  using enum BuildOptions::Purpose;
  const OptionValues& o = call.options;
  if (o.has("no-build")) purpose = kConfig;
  // Pushed images belong to the namespace.
  if ((purpose == kUp || purpose == kBuild) && may_push_images(*draft)) {
    if (Status s = create_namespace(call, session, place); !s) return s;
  }
  return build_images(call, session,
                      {purpose, place.ns, o.text("builder"), purpose == kBuild || o.flag("build"),
                       o.has("pull") && o.text("pull") == "always"},
                      draft);
}

// What an image declares changes its service, and only a draft tells which images are needed. So
// the project is translated twice.
Result<Translation> prepare_release(const Invocation& call, Session& session,
                                    BuildOptions::Purpose purpose,
                                    const std::vector<std::string>& services, Project* project) {
  const OptionValues& o = call.options;
  const Place place = place_of(*project, o);
  if (Status s = read_cluster_facts(session, place, project); !s) return s.error();
  auto all = draft_of(*project);
  if (!all) return all;
  Translation draft = only(*std::move(all), services, !o.has("no-deps"));
  if (purpose != BuildOptions::Purpose::kConfig) {
    if (Status s = check_origin(session, place, *project, false); !s) return s.error();
    if (Status s = check_paths(session, place, draft); !s) return s.error();
    if (Status s = check_classes(session, place, draft); !s) return s.error();
    if (Status s = check_admission(session, place, draft, project->facts); !s) return s.error();
    PortSurroundings around{{}, {}, place.ns, place.project, o.flag("remove-orphans")};
    if (Status s = check_ports(session, draft, std::move(around)); !s) return s.error();
  }
  if (Status s = build_for(purpose, call, session, place, &draft); !s) return s.error();
  PullOptions pull{PullOptions::Purpose::kReadOnly};
  // A guard reports a missing image with its own exit code, and --wait=false not at all.
  if (purpose == BuildOptions::Purpose::kUp)
    pull = {PullOptions::Purpose::kRelease, o.text("pull"),
            !o.has("pull") && (o.given("guard") || !o.flag("wait"))};
  if (Status s = find_images_for(call, session, draft, pull, project); !s) return s.error();
  if (purpose == BuildOptions::Purpose::kUp) record_origin(session, place, *project, false);
  all = project->facts.one_off.empty() ? translation_of(*project) : draft_of(*project);
  if (!all) return all;
  return only(*std::move(all), services, !o.has("no-deps"));
}

Status pull_images(const Invocation& call, Session& session,
                   const std::vector<std::string>& services, Project project) {
  if (Status s = read_cluster_facts(session, place_of(project, call.options), &project); !s)
    return s;
  auto all = draft_of(project);
  if (!all) return all.error();
  return find_images_for(
      call, session, only(*std::move(all), services, false),
      {PullOptions::Purpose::kPull, "always", call.options.flag("ignore-pull-failures")}, &project);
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
  auto translation = prepare_release(call, session, BuildOptions::Purpose::kPlan, {}, &*project);
  if (!translation) return translation.error();
  auto steps =
      release_steps(session, place, *translation, {.remove_orphans = o.flag("remove-orphans")},
                    Deadline(session, kMaxPlanWait));
  if (!steps) return steps.error();
  if (auto carrying = plan_carrying(session, place, *steps, /*may_pull=*/false); !carrying)
    return carrying.error();
  return trial_steps(*steps);
}

}  // namespace kubus::cli::compose
