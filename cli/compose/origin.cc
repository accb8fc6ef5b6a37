#include "cli/compose/origin.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "cli/compose/selecting.h"
#include "cli/objects/command_group.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/programs.h"

namespace kubus::cli::compose {
namespace {

// Returns "" if git is missing or fails.
std::string git_answer(const std::string& folder, std::vector<std::string> words) {
  words.insert(words.begin(), {"sh", "-c", "exec \"$@\" 2>/dev/null", "sh", "git", "-C", folder});
  auto ended = run_program(words, Capture::kBoth, "");
  return ended && ended->succeeded() ? ended->output : "";
}

ProjectOrigin own_origin(const Project& project) {
  ProjectOrigin out{.folder = printable(project.directory)};
  const std::string url = git_answer(project.directory, {"config", "--get", "remote.origin.url"});
  if (url.empty()) return out;
  const std::string path = git_answer(project.directory, {"rev-parse", "--show-prefix"});
  out.repository = printable(repository_name(url) + "/" + path);
  if (out.repository.ends_with('/')) out.repository.pop_back();
  return out;
}

// The origin is empty if an earlier release has created the project.
std::optional<ProjectOrigin> recorded_origin(Session& session, const Place& place) {
  auto record = session.get(record_of_origin(place));
  if (!record && record.error().code != Code::kNotFound) return std::nullopt;
  auto workloads = workloads_of(session, place);
  auto claims = objects_of(session, schema::builtin_kind("", "persistentvolumeclaims"), place);
  const bool is_empty = (!workloads || workloads->empty()) &&
                        (!claims || std::ranges::all_of(*claims, &Object::terminating));
  if (is_empty && (!record || (workloads && claims))) return std::nullopt;
  if (!record) return ProjectOrigin();
  const boost::json::value fields = fields_in(*record);
  return ProjectOrigin{line_at(fields, "/data/repository"), line_at(fields, "/data/folder")};
}

}  // namespace

bool ProjectOrigin::is_same(const ProjectOrigin& other) const {
  // Runners of CI check out different repositories into one folder.
  const bool has_two_repositories = !repository.empty() && !other.repository.empty();
  return name() == other.name() || (!has_two_repositories && folder == other.folder);
}

std::string repository_name(std::string_view url) {
  const size_t scheme = url.find("://");
  if (scheme != std::string_view::npos) url.remove_prefix(scheme + 3);
  std::string out(url);
  if (!url.starts_with('/') && !url.starts_with('.')) {
    if (const size_t user = url.rfind('@'); user != std::string_view::npos)
      url.remove_prefix(user + 1);
    url = take_until(&url, '?');
    // A colon starts the port in a URL, and the path in "HOST:PATH".
    std::string_view host = take_until(&url, scheme == std::string_view::npos ? ':' : '/');
    out = to_lower(fmt::format("{}/{}", take_until(&host, ':'), trimmed(url, "/")));
  }
  for (const std::string_view ending : {"/", ".git", "/"}) {
    if (out.ends_with(ending)) out.resize(out.size() - ending.size());
  }
  return out;
}

ObjectKey record_of_origin(const Place& place) {
  return {&schema::builtin_kind("", "configmaps"), place.ns,
          compose_names::kOriginRecordPrefix + place.project};
}

Status check_origin(Session& session, const Place& place, const Project& project,
                    bool deletes_volumes) {
  const std::optional<ProjectOrigin> recorded = recorded_origin(session, place);
  if (!recorded) return {};
  const ProjectOrigin own = own_origin(project);
  if (recorded->name().empty()) {
    if (project.is_named_after_folder) {
      fmt::print(stderr,
                 "Warning: the project {} in the namespace {} exists already, and may have come "
                 "from elsewhere than {}. For a separate project, choose another name with -p\n",
                 place.project, place.ns, own.name());
    }
    return {};
  }
  if (own.is_same(*recorded)) return {};
  const std::string conflict =
      fmt::format("the project {} in the namespace {} came from {}, and these files come from {}",
                  place.project, place.ns, recorded->name(), own.name());
  // Another folder may be a copy of the project, as on a server or a runner of CI.
  const bool has_two_repositories = !own.repository.empty() && !recorded->repository.empty();
  if (deletes_volumes && project.is_named_after_folder && has_two_repositories)
    return Error(Code::kConflict,
                 fmt::format("{}. To delete its volumes anyway, add `-p {}`. Nothing was changed",
                             conflict, place.project));
  fmt::print(stderr,
             "Warning: {}. This command acts on that project's services and volumes.\n"
             "  For a separate project, choose another name with -p. If the project has moved, run "
             "`kubus compose -p {} up` once\n",
             conflict, place.project);
  return {};
}

void record_origin(Session& session, const Place& place, const Project& project, bool takes_over) {
  const ProjectOrigin own = own_origin(project);
  const std::optional<ProjectOrigin> recorded = recorded_origin(session, place);
  if (recorded && !recorded->name().empty()) {
    const bool gains_repository = recorded->repository.empty() && !own.repository.empty();
    if (own.is_same(*recorded) ? !gains_repository : !takes_over) return;
  }
  boost::json::object manifest{{"apiVersion", "v1"}, {"kind", "ConfigMap"}};
  manifest["metadata"] = {{"name", record_of_origin(place).name},
                          {"labels", boost::json::object{{kProjectLabel, place.project}}}};
  manifest["data"] = {{"repository", own.repository}, {"folder", own.folder}};
  (void)call_without_undo(session, apply_request(place, manifest));
}

}  // namespace kubus::cli::compose
