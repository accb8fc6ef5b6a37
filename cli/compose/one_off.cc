// `kubus compose run`: a Pod with a service's image, settings and named volumes, for one command.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

#include "bus/kit/requests.h"
#include "cli/compose/executing.h"
#include "cli/compose/invocation.h"
#include "cli/compose/merge.h"
#include "cli/compose/readiness.h"
#include "cli/compose/selecting.h"
#include "cli/compose/service.h"
#include "cli/compose/starting.h"
#include "cli/compose/values.h"
#include "cli/objects/command_group.h"
#include "cli/streams/attachment.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/history/releasing/readiness.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

// While it lives, what is printed goes to standard error.
class DivertedOutput {
 public:
  DivertedOutput() : saved_(::dup(STDOUT_FILENO)) { ::dup2(STDERR_FILENO, STDOUT_FILENO); }
  DivertedOutput(const DivertedOutput&) = delete;
  DivertedOutput& operator=(const DivertedOutput&) = delete;
  ~DivertedOutput() {
    std::fflush(stdout);
    ::dup2(saved_, STDOUT_FILENO);
    ::close(saved_);
  }

 private:
  int saved_;
};

// Writes the command line into the service's fields, so that the translation checks it.
void override_service(const Invocation& call, const Project& project, Node* service) {
  const OptionValues& o = call.options;
  std::erase_if(service->members, [&](const auto& field) {
    return field.first == kDomainField || field.first == kScheduleField ||
           field.first == "restart" || (field.first == "ports" && !o.flag("service-ports"));
  });
  Node changes;
  changes.type = Node::Type::kMap;
  for (const auto& [option, field] :
       {std::pair("user", "user"), {"workdir", "working_dir"}, {"entrypoint", "entrypoint"}}) {
    if (o.given(option)) changes.set(field, service->scalar_here(o.text(option)));
  }
  for (const auto& [option, field] : {std::pair("volume", "volumes"), {"publish", "ports"}}) {
    if (o.given(option)) changes.set(field, service->list_here(o.list(option)));
  }
  if (call.words.size() > 2 || o.given("entrypoint"))
    changes.set("command", service->list_here({call.words.begin() + 2, call.words.end()}));
  Node variables;
  variables.type = Node::Type::kMap;
  for (const auto& [name, value] : variables_of(o, project)) {
    Node hidden = service->scalar_here(value);
    hidden.written = "$" + name;  // so it goes into a Secret
    variables.set(name, std::move(hidden));
  }
  if (!variables.members.empty()) changes.set("environment", std::move(variables));
  merge_service(service, changes);
}

json::object one_off_pod(const json::object& workload, const std::string& service) {
  json::object container = container_named(workload, service).as_object();
  for (const char* field : {"readinessProbe", "startupProbe", "restartPolicy"})
    container.erase(field);
  json::object pod = pod_template_of(workload);
  pod["apiVersion"] = "v1";
  pod["kind"] = "Pod";
  json::object& spec = make_object(pod, "spec");
  spec.erase("initContainers");
  spec["containers"] = json::array(1, container);
  spec["restartPolicy"] = "Never";
  json::object& metadata = make_object(pod, "metadata");
  make_object(metadata, "labels")[kServiceLabel] = one_off_label(service);
  make_object(metadata, "annotations")[containers::kAttended] = "true";
  // The service's name must lead to the service, as in `run db psql -h db`.
  make_object(metadata, "annotations").erase(containers::kOwnHostNames);
  return pod;
}

// Output from before an attach would be lost. So a shell waits for a first line of input, and then
// becomes the command. Some shells drop variables with names such as "a.b", which are set again.
json::object waiting_for_attach(json::object pod, const json::object& image, bool tty) {
  json::object& container = *containers_in(make_object(pod, "spec"))[0];
  json::array words{"/bin/sh", "-c", R"(read -r _ && exec "$@")", "sh"};
  for (const json::value& variable : array_in(container, "env")) {
    const std::string_view name = text_in(variable, "name");
    if (name.find_first_of(".-") != std::string_view::npos)
      words.insert(words.end(), {"env", fmt::format("{0}=$({0})", name)});
  }
  const bool has_entrypoint = container.contains("command");
  for (const auto& [own, of_image] : {std::pair("command", "Entrypoint"), {"args", "Cmd"}}) {
    for (const json::value& word : array_in(container, own)) words.push_back(word);
    if (has_entrypoint || container.contains(own)) continue;
    for (const json::value& word : array_in(image, of_image))
      words.emplace_back(without_references(word.is_string() ? word.get_string().c_str() : ""));
  }
  container["command"] = std::move(words);
  container.erase("args");
  container["stdin"] = true;
  container["stdinOnce"] = true;
  container["tty"] = tty;
  return pod;
}

class OneOff {
 public:
  OneOff(const Invocation& call, Session& session, const Place& place, const std::string& service)
      : call_(call), session_(session), place_(place), service_(service) {}

  Result<int> run(const json::object& pod, const ServiceImage& image, const Deadline& deadline) {
    const wire::ConnectT channels = channels_of(call_.options, service_);
    if (image.config && channels.in) {
      if (Status s = create(waiting_for_attach(pod, *image.config, channels.tty), deadline); !s)
        return s.error();
      if (end_.is_null()) {
        auto sent = run_attached(session_, {key_.ns, key_.name}, "attach", channels,
                                 {.first = "\n", .ends_with_reader = true});
        return sent && *sent != kBrokenPipe ? await_exit() : sent;
      }
      if (Status s = remove(session_); !s) return s.error();  // the image has no shell
    }
    if (Status s = create(pod, deadline); !s) return s.error();
    if (text_in(end_, "reason") == "StartError") {
      fmt::print(stderr, "{}\n", line_at(end_, "/message"));
      return exit_code_of_failed_start(string_in(end_, "message")).value_or(1);
    }
    if (!channels.in) {
      fmt::print("{}\n", key_.name);
      return 0;
    }
    std::fputs(
        "without a shell in its image, the command gets no input, and its output comes from its "
        "log, with its errors\n",
        stderr);
    wire::ConnectT log;
    log.container = service_;
    log.out = log.follow = true;
    if (auto sent = run_attached(session_, {key_.ns, key_.name}, "log", log); !sent) return sent;
    return await_exit();
  }

  // Whether the command may still be at work.
  bool is_running() const { return has_started_ && end_.is_null(); }
  const std::string& name() const { return key_.name; }

  Status remove(Session& session) const {
    if (key_.name.empty()) return {};
    auto sent = call_without_undo(
        session, kit::delete_request(key_, is_running() ? std::optional<int64_t>() : 0, {}));
    return sent || sent.error().code == Code::kNotFound ? Status() : sent.error();
  }

 private:
  // Returns whether the container has started.
  bool read_state(const Object& pod) {
    const json::value state = value_at(container_status(fields_in(pod), service_), "/state");
    end_ = value_in(state, "terminated");
    return !end_.is_null() || !value_in(state, "running").is_null();
  }

  Status create(json::object pod, const Deadline& deadline) {
    std::string name = object_name(call_.options.text("name"));
    if (name.empty()) name = service_ + "-run-" + session_.host().ports().random.suffix(5);
    make_object(pod, "metadata")["name"] = name;
    auto request = kit::create_request(schema::builtin_kind("", "pods"), place_.ns, pod,
                                       {.field_manager = kFieldManager});
    if (!request) return request.error();
    if (auto sent = call_without_undo(session_, *std::move(request)); !sent) return sent.error();
    key_ = key_in(place_, pod);
    Object last;
    (void)await_object(session_, key_, deadline, [&](const Object& now) {
      last = now;
      has_started_ = read_state(now);
      return has_started_ || !now || releasing::is_held_up(now);
    });
    if (has_started_) return {};
    return Error(Code::kTimeout,
                 fmt::format("{} can't start: {}", service_,
                             last ? trouble_of(session_, last, "") : "its Pod was deleted"));
  }

  Result<int> await_exit() {
    Status ended =
        await_object(session_, key_, Deadline(session_, std::nullopt),
                     [&](const Object& now) { return !read_state(now) || !end_.is_null(); });
    if (!ended) return ended.error();
    if (end_.is_null()) return Error(Code::kUnavailable, "its Pod was deleted");
    return static_cast<int>(kubus::number_in(end_, "exitCode"));
  }

  const Invocation& call_;
  Session& session_;
  const Place& place_;
  const std::string& service_;
  ObjectKey key_ = {};
  bool has_started_ = false;
  json::value end_;  // the container's state once it has terminated
};

// Starts the dependencies, creates what the service mounts, and returns the manifest of the Pod.
Result<json::object> prepare_one_off(const Invocation& call, Session& session,
                                     std::optional<bus::Duration> timeout, Project* project) {
  const DivertedOutput diverted;
  const std::string service = project->facts.one_off;
  auto translation = prepare_release(call, session, BuildOptions::Purpose::kUp, {service}, project);
  if (!translation) return translation.error();
  auto workload = start_dependencies(call, session, place_of(*project, call.options), *translation,
                                     service, Deadline(session, timeout));
  if (!workload) return workload;
  return one_off_pod(*workload, service);
}

}  // namespace

Status run_one_off(const Invocation& call, const Project& project) {
  constexpr int kInterrupted = 130;
  const std::string service = service_name(call.words[1]);
  if (std::string host = pod_service(project, service); host != service)
    return Error(Code::kInvalid,
                 fmt::format("{} runs in the Pod of {}; use `kubus compose exec`", service, host));
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  Project changed = project;
  changed.facts.one_off = service;
  for (auto& [name, node] : changed.root.find("services")->members) {
    if (service_name(name) == service) override_service(call, project, &node);
  }
  auto session = open_session(call);
  if (!session) return session.error();
  auto pod = prepare_one_off(call, **session, *timeout, &changed);
  if (!pod) return pod.error();
  const Place place = place_of(project, call.options);
  OneOff command(call, **session, place, service);
  auto code = command.run(*pod, changed.facts.images[service], Deadline(**session, *timeout));
  if ((*session)->interrupted()) {
    call.exit_code = kInterrupted;
    auto fresh = open_session(call);  // the interrupted one sends nothing more
    return fresh ? command.remove(**fresh) : fresh.error();
  }
  // A lost connection must not end a migration.
  if (!code && command.is_running())
    return Error(Code::kUnavailable,
                 fmt::format("{}; the command may still run: see `kubus logs {} -n {}`",
                             code.error().message, command.name(), place.ns));
  const bool removes = !code || (call.options.flag("rm") && !call.options.flag("detach"));
  Status removed = removes ? command.remove(**session) : Status();
  if (!code) return code.error();
  call.exit_code = *code;
  return removed;
}

}  // namespace kubus::cli::compose
