#include <cstdio>
#include <iostream>

#include "cli/compose/building.h"
#include "cli/compose/logs.h"
#include "cli/compose/running.h"
#include "cli/output/printer.h"
#include "schemas/lib/codec/yaml.h"

namespace kubus::cli::verb_compose {
namespace {

void declare(Options* options) {
  options->list("filename,f", "FILE",
                "Compose file; later ones change earlier ones (default: compose.yaml)");
  options->text("project-name,p", "NAME",
                "Name of the project (default: of the file or its directory)");
  options->text("namespace,n", "NAME", "Namespace of its objects (default: the project's name)");
  options->list("profile", "NAME", "Also start services with this profile");
  options->text("env-file", "FILE", "File with variables (default: .env beside the Compose file)");
  options->on_by_default("wait", "up: wait until all services are healthy");
  options->flag("build", "up: also build images that were imported already");
  options->text("builder", "NAME",
                "up, build: docker, podman or buildah (default: the first that works)");
  options->flag("remove-orphans", "up: delete services that the file no longer has");
  options->flag("volumes,v", "down: delete the data too");
  options->flag("follow", "logs: print new lines until Ctrl-C");
  options->number("tail", "N", "logs: only the last N lines of each container; -1: all", -1)
      .range(-1, INT64_MAX);
  add_timeout_option(options, "5m");
}

Result<compose::Project> project_of(const OptionValues& o) {
  return compose::read_project({.files = o.list("filename"),
                                .profiles = o.list("profile"),
                                .name = o.text("project-name"),
                                .env_file = o.text("env-file")});
}

compose::Place place_of(const compose::Project& project, const OptionValues& o) {
  return {project.name, o.has("namespace") ? o.text("namespace") : project.name,
          compose::external_objects(project)};
}

// Prints what has no effect, and returns all errors.
Result<compose::Translation> translation_of(const compose::Project& project) {
  compose::Report report;
  compose::Translation out = compose::translate(project, &report);
  for (const std::string& note : report.notes()) std::fprintf(stderr, "%s\n", note.c_str());
  if (report.errors().empty()) return out;
  std::vector<Cause> all;
  for (const std::string& error : report.errors()) all.push_back({"", error, ""});
  if (all.size() == 1) return Error(Code::kBadRequest, all[0].message);
  std::string summary = std::to_string(all.size()) + " problems, nothing was sent:";
  return Error(Code::kBadRequest, summary, std::move(all));
}

Status config(const Invocation&, const compose::Project& project) {
  auto translation = translation_of(project);
  if (!translation) return translation.error();
  const char* separator = "";
  auto print = [&](const boost::json::value& object) {
    std::cout << std::exchange(separator, "---\n") << codec::to_yaml(object);
  };
  for (const auto& object : translation->shared) print(object);
  for (const compose::Workload& w : translation->workloads) print(w.object);
  return {};
}

Status build_images(const Invocation& call, Session& session,
                    const compose::Translation& translation, bool always) {
  std::string builder = call.options.text("builder");
  if (!builder.empty() && builder != "docker" && builder != "podman" && builder != "buildah")
    return Error(Code::kBadRequest, "--builder takes docker, podman or buildah");
  return compose::build_images(session, translation.builds, {builder, always});
}

Status build(const Invocation& call, const compose::Project& project) {
  auto translation = translation_of(project);
  if (!translation) return translation.error();
  auto session = Session::open(call);
  if (!session) return session.error();
  return build_images(call, **session, *translation, true);
}

Status up(const Invocation& call, const compose::Project& project) {
  auto translation = translation_of(project);
  if (!translation) return translation.error();
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto session = Session::open(call);
  if (!session) return session.error();
  compose::PortSurroundings around{{},
                                   {},
                                   place_of(project, call.options).ns,
                                   project.name,
                                   call.options.flag("remove-orphans")};
  if (Status s = compose::check_ports(**session, *translation, around); !s) return s;
  if (Status s = build_images(call, **session, *translation, call.options.flag("build")); !s)
    return s;
  Deadline deadline(**session, *timeout);
  compose::StartOptions options{.wait = call.options.flag("wait"),
                                .remove_orphans = call.options.flag("remove-orphans")};
  return compose::start(**session, place_of(project, call.options), *translation, options, deadline,
                        call.kinds);
}

Status down(const Invocation& call, const compose::Project& project) {
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto session = Session::open(call);
  if (!session) return session.error();
  Deadline deadline(**session, *timeout);
  return compose::stop(**session, place_of(project, call.options), call.options.flag("volumes"),
                       deadline, call.kinds);
}

// The services that are named after the subcommand.
std::vector<std::string> services_of(const Invocation& call) {
  std::vector<std::string> out;
  for (size_t i = 1; i < call.words.size(); ++i)
    out.push_back(compose::service_name(call.words[i]));
  return out;
}

Status ps(const Invocation& call, const compose::Project& project) {
  auto session = Session::open(call);
  if (!session) return session.error();
  auto pods = compose::pods_of(**session, place_of(project, call.options), services_of(call));
  if (!pods) return pods.error();
  print_objects(schema::builtin_kind("", "pods"), *pods, Output::kTable, false,
                (*session)->host().ports().clock.wall_seconds());
  return {};
}

Status logs(const Invocation& call, const compose::Project& project) {
  auto session = Session::open(call);
  if (!session) return session.error();
  auto pods = compose::pods_of(**session, place_of(project, call.options), services_of(call));
  if (!pods) return pods.error();
  return compose::print_logs(
      **session, *pods,
      {.follow = call.options.flag("follow"), .tail = call.options.number("tail")});
}

struct Subcommand {
  std::string_view name;
  Status (*run)(const Invocation&, const compose::Project&);
};
constexpr Subcommand kSubcommands[] = {{"up", up},     {"down", down},     {"ps", ps},
                                       {"logs", logs}, {"config", config}, {"build", build}};

Status run(const Invocation& call) {
  std::string word = call.words.empty() ? "" : call.words[0];
  for (const Subcommand& sub : kSubcommands) {
    if (sub.name != word) continue;
    auto project = project_of(call.options);
    return project ? sub.run(call, *project) : Status(project.error());
  }
  return Error(Code::kBadRequest, "usage: kubus compose up, down, ps, logs, config or build");
}

}  // namespace

extern const Verb kVerb{
    .name = "compose",
    .group = VerbGroup::kObjects,
    .summary = "Run applications from Docker Compose files",
    .usage = {"compose up|down|config|build [-f FILE] [options]",
              "compose ps|logs [SERVICE…] [options]"},
    .details =
        "Each service becomes a Deployment (or a Job, if it ends) with a DNS name, and each "
        "volume a claim. `compose config` prints them. What can't be translated is reported "
        "with its line.",
    .examples = {{"kubus compose up"},
                 {"kubus compose up -f compose.yaml -f production.yaml --profile debug"},
                 {"kubus compose logs web --follow"},
                 {"kubus compose config > manifests.yaml", "to continue with Kubernetes manifests"},
                 {"kubus compose down --volumes"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_compose
