#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <iostream>

#include "cli/command/remote.h"
#include "cli/compose/arguments.h"
#include "cli/compose/building.h"
#include "cli/compose/carrying.h"
#include "cli/compose/containers.h"
#include "cli/compose/executing.h"
#include "cli/compose/invocation.h"
#include "cli/compose/logs.h"
#include "cli/compose/origin.h"
#include "cli/compose/selecting.h"
#include "cli/compose/starting.h"
#include "cli/compose/stopping.h"
#include "cli/compose/summary.h"
#include "cli/compose/surveying.h"
#include "cli/objects/command_group.h"
#include "cli/objects/printer.h"
#include "cli/streams/log_search.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/codec/yaml.h"
#include "services/history/inquiry/points.h"
#include "services/history/releases/origin.h"

namespace kubus::cli::verb_compose {

extern const Verb kVerb;

namespace {

// Scripts pass these to subcommands that have no use for them, as in `up -d`.
constexpr std::string_view kIgnoredOptions =
    "wait detach volumes like-up follow tail job-wait build builder remove-orphans timeout";

void declare(Options* options) {
  options->list("filename,f", "FILE",
                "Compose file; later ones change earlier ones (default: compose.yaml)");
  options->text("namespace,n", "NAME",
                "Namespace of its objects (default: of the kubeconfig, else the project's name)");
  compose::add_project_options(options);
  options->on_by_default("wait", "Don't wait until all services are healthy");
  options->flag("detach,d", "Run in the background");
  options->flag("atomic", "Make all changes in one transaction, or none");
  add_guard_options(options);
  options->flag("volumes,v", "Delete the data too");
  options->flag("like-up", "With Secrets for variables, fixed addresses and pushed builds");
  options->flag("follow", "Print new lines until Ctrl-C; also -f SERVICE");
  options->number("tail", "N", "Only the last N lines of each container; -1: all", -1)
      .range(-1, INT64_MAX);
  compose::add_daily_options(options);
  add_timeout_option(options, "5m");
}

// Whether a value of -f is a service to follow, as in Docker's `logs -f web`. A folder often has
// the name of its service.
bool is_followed(const OptionValues& o, const std::string& value) {
  if (o.words().empty() || o.words()[0] != "logs") return false;
  if (value.find('/') != std::string::npos || value.ends_with(".yaml") || value.ends_with(".yml"))
    return false;
  std::error_code code;
  return !std::filesystem::exists(value, code) || std::filesystem::is_directory(value, code);
}

Result<compose::Project> project_of(const OptionValues& o) {
  std::vector<std::string> files = o.list("filename");
  std::erase_if(files, [&](const std::string& value) { return is_followed(o, value); });
  return compose::read_project(o, std::move(files));
}

// The services that are named after the subcommand.
std::vector<std::string> services_of(const Invocation& call) {
  std::vector<std::string> out;
  for (size_t i = 1; i < call.words.size(); ++i)
    out.push_back(compose::service_name(call.words[i]));
  return out;
}

// The services in whose Pods those run.
std::vector<std::string> pod_services_of(const Invocation& call, const compose::Project& project) {
  std::vector<std::string> out = services_of(call);
  for (std::string& name : out) name = compose::pod_service(project, name);
  return out;
}

// Refuses names that the files don't have. With a session, also accepts services that have Pods.
Status check_services(const Invocation& call, const compose::Project& project,
                      Session* session = nullptr) {
  std::set<std::string> given, known;
  for (const compose::Node* services : {&project.services(), &project.inactive}) {
    for (const auto& service : services->members) {
      given.insert(service.first);
      known.insert(compose::service_name(service.first));
    }
  }
  for (size_t i = 1; i < call.words.size(); ++i) {
    std::string name = compose::service_name(call.words[i]);
    if (known.count(name) != 0) continue;
    if (session != nullptr) {
      auto pods = compose::pods_of(*session, place_of(project, call.options), {name});
      if (!pods) return pods.error();
      if (!pods->empty()) continue;
    }
    return Error(Code::kBadRequest, fmt::format("there is no service \"{}\"; the project has {}",
                                                call.words[i], fmt::join(given, ", ")));
  }
  return {};
}

// Returns the project with the profiles of these services active too, or with all profiles.
compose::Project with_profiles(compose::Project project, const std::vector<std::string>& services,
                               bool all = false) {
  std::set<std::string> profiles;
  for (const auto& [name, service] : project.inactive.members) {
    if (!all && std::count(services.begin(), services.end(), compose::service_name(name)) == 0)
      continue;
    for (const compose::Node& item : service.find("profiles")->items) profiles.insert(item.text);
  }
  for (auto& service : std::exchange(project.inactive.members, {})) {
    const auto& items = service.second.find("profiles")->items;
    bool active = std::any_of(items.begin(), items.end(),
                              [&](const auto& item) { return profiles.count(item.text) != 0; });
    (active ? *project.root.find("services") : project.inactive)
        .members.push_back(std::move(service));
  }
  return project;
}

// Returns the translation of the named services; none named: of all.
Result<compose::Translation> named_part(const Invocation& call, const compose::Project& project,
                                        bool dependencies) {
  if (Status s = check_services(call, project); !s) return s.error();
  compose::Project active = with_profiles(project, services_of(call));
  auto all = translation_of(active);
  if (!all) return all;
  return compose::only(*std::move(all), pod_services_of(call, active), dependencies);
}

using Purpose = compose::BuildOptions::Purpose;

// Returns the manifests that 0.2.0 printed, so that applying them again restarts no Pod.
Result<compose::Translation> plain_manifests(const Invocation& call, compose::Project project) {
  for (const compose::Node* services : {project.root.find("services"), &project.inactive}) {
    for (const auto& service : services->members)
      project.earlier_services.insert(compose::service_name(service.first));
  }
  auto out = named_part(call, project, true);
  if (!out) return out;
  // `expose` gave no ports to the Service of a name.
  for (boost::json::value& object : out->shared) {
    if (text_in(value_in(object, "spec"), "clusterIP") == "None")
      object.at("spec").as_object().stable_erase("ports");
  }
  return out;
}

Result<compose::Translation> manifests_like_up(const Invocation& call,
                                               const compose::Project& project) {
  if (Status s = check_services(call, project); !s) return s.error();
  if (auto session = open_session(call)) {
    compose::Project active = with_profiles(project, services_of(call));
    auto out =
        prepare_release(call, **session, Purpose::kConfig, pod_services_of(call, active), &active);
    if (out || out.error().code == Code::kBadRequest) return out;
  }
  if (call.remote != nullptr) call.remote->failure = {};  // this command needs no cluster
  std::fputs("the cluster can't be read, so builds have placeholders, and images give no volumes\n",
             stderr);
  return named_part(call, project, true);
}

Status config(const Invocation& call, const compose::Project& project) {
  auto translation = call.options.flag("like-up") ? manifests_like_up(call, project)
                                                  : plain_manifests(call, project);
  if (!translation) return translation.error();
  const char* separator = "";
  auto print = [&](const boost::json::value& object) {
    std::cout << std::exchange(separator, "---\n") << codec::to_yaml(object);
  };
  for (const auto& object : translation->shared) print(object);
  for (const compose::Workload& w : translation->workloads) print(w.object);
  return {};
}

Status build(const Invocation& call, const compose::Project& given) {
  compose::Project project = given;
  const compose::Place place = place_of(project, call.options);
  auto session = open_session(call);
  // A role may allow only pushes. The facts then only lack the format of new images.
  if (session) (void)read_cluster_facts(**session, place, &project);
  auto translation = named_part(call, project, false);
  if (!translation) return translation.error();
  if (!session) return session.error();
  return build_for(Purpose::kBuild, call, **session, place, &*translation);
}

Status release(const Invocation& call, const compose::Project& project, bool may_repeat) {
  const OptionValues& o = call.options;
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto guard = guard_times_of(call);
  if (!guard) return guard.error();
  if (Status s = check_services(call, project); !s) return s;
  compose::Project active = with_profiles(project, services_of(call));
  auto session = open_session(call);
  if (!session) {
    auto checked = translation_of(active);
    return checked ? session.error() : checked.error();
  }
  const std::string first_group = group_of_command(**session);  // which a repetition continues
  if (may_repeat) {
    origin_of_command() = releases::kRunMark + (*session)->host().ports().random.suffix(8);
    if (Status s = record_commit({project.directory}); !s) return s;
  }
  const std::vector<std::string> named = pod_services_of(call, active);
  auto translation = prepare_release(call, **session, Purpose::kUp, named, &active);
  if (!translation) return translation.error();
  if (o.flag("require-domain") && std::ranges::none_of(translation->shared, [](const auto& one) {
        return one.at("kind") == "Ingress";
      }))
    return Error(Code::kBadRequest, "--require-domain needs a service with x-kubus-domain");
  compose::Place place = place_of(project, o);
  // Only now, so that an undo leaves the images and the namespace that they are in.
  begin_slow_command(**session);
  if (!may_repeat) group_of_command(**session) = first_group;
  compose::StartOptions options{
      {.remove_orphans = o.flag("remove-orphans"), .partial = call.words.size() > 1},
      o.flag("atomic") || *guard,
      o.flag("wait"),
      *guard};
  for (const compose::Workload& w : translation->workloads) {
    if (o.flag("force-recreate") && (named.empty() || is_among(named, w.service)))
      options.release.recreates.insert(w.service);
  }
  Status started =
      compose::start(call, **session, place, *translation, options, Deadline(**session, *timeout));
  if (!started || call.exit_code != 0) return started;
  // A folder can have the project's name by chance, so its `up` keeps warning.
  if (!project.is_named_after_folder) record_origin(**session, place, project, true);
  // A Pod has got an image that couldn't be pulled before, so its volumes are known now.
  if (may_repeat && active.facts.has_unpulled_image && options.wait && !options.atomic)
    return release(call, project, false);
  Status printed =
      compose::print_addresses(**session, place, *translation,
                               (options.wait && guard->confirm == 0) || o.flag("require-domain"));
  if (!printed || !o.flag("require-domain")) return printed;
  return compose::check_domains(**session, place, *translation);
}

Status up(const Invocation& call, const compose::Project& project) {
  return release(call, project, true);
}

Status down(const Invocation& call, const compose::Project& project) {
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto session = open_session(call);
  if (!session) return session.error();
  Deadline deadline(**session, *timeout);
  if (Status s = check_services(call, project, &**session); !s) return s;
  compose::Place place = place_of(project, call.options);
  std::vector<std::string> services = services_of(call);
  for (const std::string& name : services) {
    std::string host = compose::pod_service(project, name);
    if (std::ranges::count(services, host) == 0)
      return Error(
          Code::kBadRequest,
          fmt::format(
              "{0} runs in the Pod of {1}; name {1} too, or remove {0} from the file and run `up`",
              name, host));
  }
  begin_slow_command(**session);
  const bool volumes = call.options.flag("volumes");
  if (Status s = check_origin(**session, place, project, volumes); !s) return s;
  compose::Project surveyed = project;
  (void)read_cluster_facts(**session, place,
                           &surveyed);  // a conflict that stops `up` mustn't stop this
  const compose::DownScope scope =
      scope_of_down(surveyed, {services, volumes, call.options.flag("remove-orphans")});
  if (!volumes) {
    if (Status s = check_kept_volumes(with_profiles(surveyed, {}, true), scope.services); !s)
      return s;
  }
  return compose::stop(**session, place, scope, deadline, call.kinds);
}

Result<std::vector<Object>> named_pods(const Invocation& call, const compose::Project& project,
                                       Session& session) {
  if (Status s = check_services(call, project, &session); !s) return s.error();
  return compose::pods_of(session, place_of(project, call.options), pod_services_of(call, project));
}

Status ps(const Invocation& call, const compose::Project& project) {
  auto session = open_session(call);
  if (!session) return session.error();
  auto pods = named_pods(call, project, **session);
  if (!pods) return pods.error();
  print_objects(schema::builtin_kind("", "pods"), *pods, Output::kTable, false,
                (*session)->host().ports().clock.wall_seconds());
  return {};
}

// Takes an age, Unix seconds, or a time. As in Docker, that is local unless it has a zone.
Result<int64_t> time_option(const Invocation& call, const std::string& option, int64_t now_ns) {
  const std::string& text = call.options.text(option.c_str());
  if (text.empty()) return int64_t{0};
  if (auto age = parse_duration(text)) return now_ns - age->count();
  std::optional<int64_t> seconds = parse_integer<uint32_t>(text);
  if (!seconds) seconds = codec::parse_time(text);
  for (const char* form : {"%Y-%m-%dT%H:%M:%S", "%Y-%m-%dT%H:%M", "%Y-%m-%d"}) {
    std::tm local{.tm_isdst = -1};
    const char* rest = strptime(text.c_str(), form, &local);
    if (rest != nullptr && *rest == '\0') seconds = std::mktime(&local);
  }
  if (seconds) return std::clamp<int64_t>(*seconds, 0, UINT32_MAX) * std::nano::den;
  if (auto point = inquiry::parse_point(option, text, now_ns); point && point->time_ns != 0)
    return point->time_ns;
  return Error(
      Code::kBadRequest,
      fmt::format("--{} takes an age such as 42m or a time such as 2027-01-31T08:00, not \"{}\"",
                  option, text));
}

// Each service is a container with its name.
Status search_logs(const Invocation& call, const compose::Project& project, Session& session,
                   int64_t since_ns) {
  auto query = pattern_query(call.options);
  if (!query) return query.error();
  const auto until = time_option(call, "until", session.now_ns());
  if (!until) return until.error();
  std::vector<std::string> names = services_of(call);
  for (const compose::Node* services : {&project.services(), &project.inactive}) {
    for (const auto& service : services->members) {
      if (call.words.size() == 1) names.push_back(compose::service_name(service.first));
    }
  }
  query->container = fmt::to_string(fmt::join(names, ","));
  query->since_ns = since_ns;
  query->until_ns =
      call.options.text("until").empty() ? session.now_ns() : std::max<int64_t>(*until, 1);
  return print_search(session, place_of(project, call.options).ns, *std::move(query),
                      {.tail = call.options.number("tail"),
                       .exact_times = call.options.flag("timestamps"),
                       .has_names = !call.options.flag("no-log-prefix")});
}

Status logs(const Invocation& given, const compose::Project& project) {
  Invocation call = given;
  for (const std::string& value : call.options.list("filename")) {
    if (is_followed(call.options, value)) call.words.push_back(value);
  }
  bool follow = call.options.flag("follow") || call.words.size() > given.words.size();
  auto session = open_session(call);
  if (!session) return session.error();
  auto pods = named_pods(call, project, **session);
  if (!pods) return pods.error();
  auto since = time_option(call, "since", (*session)->now_ns());
  if (!since) return since.error();
  if (asks_for_search(call.options)) {
    if (follow) return Error(Code::kBadRequest, "--follow doesn't apply to a search");
    return search_logs(call, project, **session, *since);
  }
  return compose::print_logs(**session, *pods,
                             {.follow = follow,
                              .tail = call.options.number("tail"),
                              .services = services_of(call),
                              .since_ns = *since,
                              .timestamps = call.options.flag("timestamps"),
                              .prefix = !call.options.flag("no-log-prefix")});
}

Status pull(const Invocation& call, const compose::Project& project) {
  auto session = open_session(call);
  if (!session) return session.error();
  const compose::Project active = with_profiles(project, services_of(call));
  return pull_images(call, **session, pod_services_of(call, active), active);
}

Status run_command(const Invocation& call, const compose::Project& project) {
  if (call.words.size() < 2)
    return Error(Code::kBadRequest, "name a service, as in `kubus compose run --rm web sh`");
  return run_one_off(call, with_profiles(project, {services_of(call)[0]}));
}

using Change = compose::ContainerChange::Kind;

template <Change kKind>
Status change(const Invocation& call, const compose::Project& project) {
  const OptionValues& o = call.options;
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto session = open_session(call);
  if (!session) return session.error();
  const compose::Project active = with_profiles(project, services_of(call));
  auto translation = draft_of(active);
  if (!translation) return translation.error();
  if (o.flag("no-deps")) *translation = only(*translation, pod_services_of(call, active), false);
  auto restarts_always = [](const auto& one) { return one.second.text_of("restart") == "always"; };
  if (kKind == Change::kStop && std::ranges::any_of(active.services().members, restarts_always))
    std::fputs("unlike in Docker, a reboot starts no stopped service\n", stderr);
  compose::ContainerChange wanted{kKind};
  if (o.given("grace-period")) wanted.grace_seconds = o.number("grace-period");
  return change_services(**session, place_of(project, o), *translation, services_of(call), wanted,
                         Deadline(**session, *timeout));
}

struct Runner {
  std::string_view name;
  Status (*run)(const Invocation&, const compose::Project&);
  size_t checked_words = 0;  // so many must be services, or it exits with 1 as Docker does
};
constexpr size_t kAllWords = SIZE_MAX;
constexpr Runner kRunners[] = {{"up", up},
                               {"down", down},
                               {"ps", ps},
                               {"logs", logs},
                               {"config", config},
                               {"build", build},
                               {"pull", pull, kAllWords},
                               {"exec", compose::exec_in_service, 1},
                               {"run", run_command, 1},
                               {"cp", compose::copy_files},
                               {"stop", change<Change::kStop>, kAllWords},
                               {"start", change<Change::kStart>, kAllWords},
                               {"restart", change<Change::kRestart>, kAllWords}};

// Subcommands of Docker Compose that Kubus lacks. {0} is the namespace, {1} the service of the Pod,
// {2} its workload, and {3} the named service.
constexpr std::pair<std::string_view, std::string_view> kInstead[] = {
    {"kill", "`kubus compose stop -t 0 {3}`"},
    {"pause", "`kubus compose stop {3}`"},
    {"rm", "`kubus compose down {1}`"},
    {"unpause", "`kubus compose start {3}`"},
    {"create", "`kubus compose up {1}`"},
    {"watch", "`kubus compose up --build {1}` after a change"},
    {"scale", "`kubus scale -n {0} {2} --replicas N`"},
    {"attach", "`kubus compose logs -f {3}`"},
    {"port", "`kubus port-forward -n {0} {2} PORT`"},
    {"top", "`kubus top pods -n {0}`"},
    {"stats", "`kubus top pods -n {0}`"},
    {"events", "`kubus events -f -n {0}`"},
    {"wait", "`kubus wait -n {0} job/{1} --for condition=Complete`"},
    {"images", "`kubus image list`"},
    {"volumes", "`kubus get pvc -n {0}`"},
    {"ls", "`kubus get namespaces -l kubus.io/compose-project`"},
    {"convert", "`kubus compose config`"},
    {"version", "`kubus --version`"}};

Error missing(const Invocation& call, std::string_view instead) {
  auto project = project_of(call.options);
  std::string ns = project ? place_of(*project, call.options).ns : "PROJECT";
  std::string service =
      call.words.size() > 1
          ? compose::service_name(call.words[1].substr(0, call.words[1].find('=')))
          : "SERVICE";
  compose::Report ignored;
  auto all =
      project ? translate(with_profiles(*project, {}, true), &ignored) : compose::Translation();
  const compose::Workload* found = compose::find_workload(all, service);
  std::string host = found != nullptr ? found->service : service;
  std::string kind = found != nullptr ? to_lower(text_in(found->object, "kind")) : "deployment";
  return {Code::kBadRequest,
          fmt::format(
              "there is no `compose {}`; use {}{}", call.words[0],
              fmt::format(fmt::runtime(instead), ns, host, kind + "/" + host, service),
              host == service ? "" : fmt::format("\n  {} runs in the Pod of {}", service, host))};
}

Status run(const Invocation& call) {
  std::string word = call.words.empty() ? "" : call.words[0];
  for (const Runner& sub : kRunners) {
    if (sub.name != word) continue;
    if (Status s = check_subcommand_options(kVerb, call.options, kIgnoredOptions); !s) return s;
    if (Status s = compose::check_pull_option(call.options); !s) return s;
    auto project = project_of(call.options);
    if (!project) return project.error();
    Invocation named = call;
    named.words.resize(1 + std::min(call.words.size() - 1, sub.checked_words));
    if (Status s = check_services(named, *project); !s)
      return Error(Code::kInvalid, s.error().message);
    return sub.run(call, *project);
  }
  for (const auto& [name, instead] : kInstead) {
    if (name == word) return missing(call, instead);
  }
  return Error(Code::kBadRequest,
               "usage: kubus compose up, down, ps, logs, config, build, pull, exec, run, cp, stop, "
               "start or restart");
}

}  // namespace

extern const Verb kVerb{
    .name = "compose",
    .group = VerbGroup::kObjects,
    .summary = "Run applications from Docker Compose files",
    .usage = {"compose up [SERVICE…] [options]", "compose down [SERVICE…] [options]",
              "compose ps [SERVICE…]", "compose logs [SERVICE…] [options]",
              "compose exec [options] SERVICE COMMAND…", "compose run [options] SERVICE [COMMAND…]",
              "compose cp [options] SERVICE:PATH PATH", "compose cp [options] PATH SERVICE:PATH",
              "compose build [SERVICE…] [options]", "compose pull [SERVICE…] [options]",
              "compose stop [SERVICE…] [options]", "compose start [SERVICE…] [options]",
              "compose restart [SERVICE…] [options]", "compose config [SERVICE…] [options]"},
    .details =
        "Each service becomes a Deployment (or a Job, if it ends) with a DNS name, and each volume "
        "a claim. What can't be translated is reported with its line. `x-kubus-domain: HOST` in a "
        "service gives it an address with HTTPS.",
    .examples = {{"kubus compose up"},
                 {"kubus compose up --guard 2m", "revert it if Pods or requests fail"},
                 {"kubus compose up -f compose.yaml -f production.yaml --profile debug"},
                 {"kubus compose up web", "only web and what it depends on"},
                 {"kubus compose logs -f web"},
                 {"kubus compose logs web --since 24h --grep error"},
                 {"kubus compose exec db psql -U postgres"},
                 {"kubus compose run --rm web ./manage.py migrate"},
                 {"kubus compose up --pull always", "with the latest images and base images"},
                 {"kubus compose config > manifests.yaml", "to continue with Kubernetes manifests"},
                 {"kubus compose down --volumes"}},
    .declare = declare,
    .run = run,
    .subcommands =
        {{"up", "Build, create or update the services, and wait until they are healthy",
          "guard canary confirm atomic wait timeout remove-orphans force-recreate no-deps pull "
          "build no-build builder require-domain no-snapshot job-wait test-requests test-path",
          "The cluster runs the release, so it continues if this command is "
          "interrupted.\n\n`--atomic`, `--guard` and their exit codes are those of `kubus apply`. "
          "`kubus plan -f compose.yaml` rehearses the command, and `kubus undo last` reverts it."},
         {"down", "Delete the services, but not their data", "volumes remove-orphans timeout"},
         {"ps", "List the Pods of the services", "all"},
         {"logs", "Print or search the logs of the services",
          "follow tail since former grep regex ignore-case until timestamps no-log-prefix "
          "no-color"},
         {"exec", "Run a command in a running service",
          "detach env user workdir no-tty tty interactive index"},
         {"run", "Run a command in a new Pod of a service",
          "rm detach env user workdir no-tty tty interactive entrypoint name volume publish "
          "service-ports no-deps pull build no-build builder no-snapshot timeout"},
         {"cp", "Copy files to or from a running service", "archive follow-link index"},
         {"build", "Build the images, and push them to the cluster", "pull builder timeout"},
         {"pull", "Pull the latest images, for the next `up`",
          "ignore-pull-failures quiet timeout"},
         {"stop", "Stop the containers, and keep their Pods and files", "grace-period timeout"},
         {"start", "Start stopped containers", "timeout"},
         {"restart", "Restart the containers in their Pods", "grace-period no-deps timeout"},
         {"config", "Print the Kubernetes manifests of the services", "like-up"}},
    .shared_options = "filename namespace project-name profile env-file",
    .rewrite = compose::from_docker_arguments,
};

}  // namespace kubus::cli::verb_compose
