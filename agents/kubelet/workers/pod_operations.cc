// The operations of PodWorkers. Each marks its container or sandbox as busy; when the runtime
// answers, it clears the mark, keeps an error, and has the Pod planned again.
#include <algorithm>
#include <filesystem>

#include "agents/kubelet/network/docker_resolver.h"
#include "agents/kubelet/network/policy_gate.h"
#include "agents/kubelet/pods/container_status.h"
#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/images.h"
#include "agents/kubelet/pods/pod_cgroup.h"
#include "agents/kubelet/pods/pod_level.h"
#include "agents/kubelet/pods/pod_options.h"
#include "agents/kubelet/pods/security.h"
#include "agents/kubelet/pods/trial.h"
#include "agents/kubelet/pods/units.h"
#include "agents/kubelet/pods/user_namespace.h"
#include "agents/kubelet/volumes/files.h"
#include "agents/kubelet/volumes/volumes.h"
#include "agents/kubelet/workers/pod_workers.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

// More at once only take longer each.
constexpr int kMaxStarting = 4;

Status make_directory(const std::string& path) {
  std::error_code code;
  fs::create_directories(path, code);
  if (code) return Error(Code::kInternal, "can't create " + path + ": " + code.message());
  return {};
}

ContainerStatus status_of_new(const ContainerConfig& config, const std::string& sandbox) {
  ContainerStatus out;
  out.sandbox_id = sandbox;
  out.name = config.name;
  out.attempt = config.attempt;
  out.state = ContainerState::kCreated;
  out.labels = config.labels;
  out.annotations = config.annotations;
  out.image_ref = config.image;
  return out;
}

}  // namespace

// ---- sandboxes ----

void PodWorkers::run_sandbox(const std::string& uid, const Action& action) {
  Worker& worker = workers_[uid];
  // A Pod that has started keeps its place, also if the runtime has lost its sandbox.
  const bool is_new = action.attempt == 0 && worker.desired.started_at == 0;
  if (auto refused = refusal_ && is_new ? refusal_(*worker.pod) : std::nullopt)
    return reject(uid, *std::move(refused));
  if (starting_ >= kMaxStarting) {
    if (!std::exchange(worker.waits_for_turn, true)) waiting_.push_back(uid);
    return;
  }
  worker.waits_for_turn = false;
  worker.memory.sandbox_busy = true;
  ++starting_;
  if (Status s = identity_.on_disk() ? refusal_of(*worker.pod, identity_.sysctls.allowed_unsafe)
                                     : Status();
      !s)
    return on_sandbox_run(uid, s.error());
  if (Status s = identity_.trial ? refusal_in_trial(*worker.pod) : Status(); !s)
    return on_sandbox_run(uid, s.error());
  auto hostname = hostname_of(*worker.pod, identity_.dns);
  if (!hostname) return on_sandbox_run(uid, hostname.error());
  Status logs = identity_.on_disk() ? make_directory(identity_.log_dir(uid)) : Status();
  if (!logs) return on_sandbox_run(uid, logs.error());
  if (auto own = pod_resources_of(*worker.pod); own && identity_.on_disk()) {
    if (Status s = create_pod_cgroup(uid, *own); !s) return on_sandbox_run(uid, s.error());
  }
  if (gate_) gate_->prepare(*worker.pod);
  supply_.find_dns(worker.known_since, [this, uid, pod = *worker.pod,
                                        attempt = action.attempt](const std::string& dns) {
    identity_.dns.server = dns;
    // DHCP may write the node's file after the kubelet has started.
    if (identity_.on_disk()) identity_.node_dns = read_node_dns();
    supply_.find_handler(pod, [this, uid, pod, attempt](const Result<std::string>& handler) {
      if (!handler) return on_sandbox_run(uid, handler.error());
      SandboxConfig config = sandbox_config(pod, identity_, attempt);
      if (Status s = check_host_ports(config, identity_); !s) return on_sandbox_run(uid, s.error());
      if (Status s = check_ports_ && attempt == 0 ? check_ports_(pod) : Status(); !s)
        return on_sandbox_run(uid, s.error());
      if (Status s = request_docker_resolver(config, identity_); !s)
        return on_sandbox_run(uid, s.error());
      config.runtime_handler = *handler;
      if (identity_.on_disk() && has_own_users(pod)) return run_with_own_users(std::move(config));
      runtime_.run_sandbox(std::move(config), lifetime_.bind([this, uid](Result<std::string> id) {
        on_sandbox_run(uid, id);
      }));
    });
  });
}

// A runtime without user namespaces would ignore the request for one, so it is asked each time.
void PodWorkers::run_with_own_users(SandboxConfig sandbox) {
  runtime_.status(lifetime_.bind([this, sandbox](const Result<RuntimeState>& state) {
    const std::string& uid = sandbox.uid;
    Status supported =
        state ? check_user_namespaces(state->handlers, sandbox.runtime_handler) : state.error();
    if (!supported) return on_sandbox_run(uid, supported.error());
    auto root_id = claim_ids(identity_.pod_dir(uid));
    if (!root_id) return on_sandbox_run(uid, root_id.error());
    SandboxConfig config = sandbox;
    config.sharing.root_id = *root_id;
    runtime_.run_sandbox(config, lifetime_.bind([this, uid](Result<std::string> id) {
      if (!id) id.error().message = with_path_advice(id.error().message);
      on_sandbox_run(uid, id);
    }));
  }));
}

void PodWorkers::on_sandbox_run(const std::string& uid, Result<std::string> id) {
  --starting_;
  if (!waiting_.empty()) step_soon();
  Worker* worker = find(uid);
  if (!worker) return;
  PodMemory& m = worker->memory;
  if (id) {
    m.sandbox_error.clear();
    m.sandbox_failures = 0;
    return runtime_view_.refresh_sandbox(*id, lifetime_.bind([this, uid] {
      if (Worker* w = find(uid)) w->memory.sandbox_busy = false;
      mark(uid);
    }));
  }
  m.sandbox_busy = false;
  m.sandbox_error = id.error().message;
  m.sandbox_retry_at = ports_.clock.wall_ns() + retry_after(++m.sandbox_failures);
  ports_.log.warn("pod " + uid + ": " + m.sandbox_error);
  record(uid, "", true, "FailedCreatePodSandBox",
         "Failed to create pod sandbox: " + m.sandbox_error);
  mark(uid);
}

// Continues Pods that waited for others to start, in order of arrival.
void PodWorkers::give_turns() {
  while (starting_ < kMaxStarting && !waiting_.empty()) {
    std::string uid = std::move(waiting_.front());
    waiting_.pop_front();
    Worker* worker = find(uid);
    if (worker && std::exchange(worker->waits_for_turn, false)) step(uid);
  }
}

void PodWorkers::stop_sandbox(const std::string& uid, const Action& action) {
  workers_[uid].memory.sandbox_busy = true;
  auto refreshed = [this, uid] {
    if (Worker* w = find(uid)) w->memory.sandbox_busy = false;
    mark(uid);
  };
  auto stopped = [this, uid, action, refreshed](const Status& status) {
    if (Worker* w = find(uid)) {
      auto observed = runtime_view_.of(uid);
      const SandboxStatus* newest = observed->sandbox();
      if (status) {
        w->memory.stopped.insert(action.id);
        if (w->memory.cleanup.id == action.id) w->memory.sandbox_error.clear();
      } else if (newest && newest->id == action.id) {
        w->memory.sandbox_error = "its earlier sandbox can't be stopped: " + status.error().message;
      }
      finish_cleanup(uid, action, status, &w->memory.cleanup);
    }
    runtime_view_.refresh_sandbox(action.id, lifetime_.bind(refreshed));
  };
  runtime_.stop_sandbox(action.id, lifetime_.bind(stopped));
}

void PodWorkers::remove_sandbox(const std::string& uid, const Action& action) {
  workers_[uid].memory.sandbox_busy = true;
  auto removed = [this, uid, action](const Status& status) {
    if (Worker* w = find(uid)) {
      w->memory.sandbox_busy = false;
      finish_cleanup(uid, action, status, &w->memory.cleanup);
    }
    if (status) {
      auto observed = runtime_view_.of(uid);
      for (const ContainerStatus& c : observed->containers) {
        if (c.sandbox_id == action.id) runtime_view_.drop_container(c.id);
      }
      runtime_view_.drop_sandbox(action.id);
    }
    mark(uid);
  };
  auto observed = runtime_view_.of(uid);
  // The oldest run first: logs give way in this order.
  for (auto c = observed->containers.rbegin(); c != observed->containers.rend(); ++c) {
    if (c->sandbox_id == action.id) keep_log(uid, *c);
  }
  runtime_.remove_sandbox(action.id, lifetime_.bind(removed));
}

// ---- what a container needs ----

void PodWorkers::ensure_image(const std::string& uid, const std::string& container) {
  Worker& worker = workers_[uid];
  const auto* c = container_of(*worker.pod, container);
  memory_of(uid, container).busy = true;
  std::string image = c && c->image() ? c->image()->str() : "";
  std::string policy = c && c->image_pull_policy() ? c->image_pull_policy()->str() : "";
  if (auto name = parse_image(image); !name)
    return settle(uid, container, name.error(), "InvalidImageName");
  supply_.find_present(*worker.pod, image, policy,
                       lifetime_.bind([this, uid, container, image, policy](const auto& found) {
                         on_image(uid, container, image, policy, found);
                       }));
}

bool PodWorkers::needs_image(const std::string& uid, const std::string& container,
                             const std::string& image) {
  if (uid.empty()) return kept_images_.contains(image);
  const Worker* worker = find(uid);
  if (!worker || !worker->pod || worker->memory.ending_since > 0) return false;
  const auto* c = container_of(*worker->pod, container);
  return !c || text_of(c->image()) == image;
}

void PodWorkers::use_image(const std::string& uid, const std::string& container,
                           const Image& image) {
  workers_[uid].images[container] = image;
  memory_of(uid, container).image_id = image.id;
  settle(uid, container, {}, "");
}

void PodWorkers::pull(const std::string& uid, const std::string& container,
                      const std::string& image) {
  if (!needs_image(uid, container, image)) return settle(uid, container, {}, "");
  record(uid, container, false, "Pulling", "Pulling image \"" + image + "\"");
  bus::Instant began = ports_.clock.now();
  auto on_pulled = [this, uid, container, image, began](const Result<Image>& pulled) {
    if (!needs_image(uid, container, image)) return settle(uid, container, {}, "");
    if (!pulled) {
      bool again = memory_of(uid, container).failures > 0;
      bool malformed = pulled.error().code == Code::kInvalid;
      return settle(uid, container, pulled.error(),
                    malformed ? "InvalidImageName"
                    : again   ? "ImagePullBackOff"
                              : "ErrImagePull");
    }
    record_pulled(uid, container, image, ports_.clock.now() - began);
    use_image(uid, container, *pulled);
  };
  supply_.pull(*workers_[uid].pod, container, image, lifetime_.bind(on_pulled));
}

void PodWorkers::on_image(const std::string& uid, const std::string& container,
                          const std::string& image, const std::string& policy,
                          const Result<PodSupply::Present>& found) {
  if (!needs_image(uid, container, image)) return settle(uid, container, {}, "");
  if (!found) return settle(uid, container, found.error(), "ImageInspectError");
  if (found->image) {
    record(uid, container, false, "Pulled",
           "Container image \"" + image + "\" already present on machine");
    return use_image(uid, container, *found->image);
  }
  if (policy != "Never") return pull(uid, container, image);
  Error never = PodSupply::never_pulled(image, *found);
  supply_.find_import(image, lifetime_.bind([this, uid, container, image, never](bool imported) {
    imported ? pull(uid, container, image) : settle(uid, container, never, "ErrImageNeverPull");
  }));
}

void PodWorkers::resolve(const std::string& uid, const std::string& container) {
  Worker& worker = workers_[uid];
  memory_of(uid, container).busy = true;
  if (worker.desired.only_describes) return describe_image(uid, container);
  supply_.resolve(*worker.pod, container, worker.known_since,
                  lifetime_.bind([this, uid, container](Result<Supplies> supplies) {
                    on_resolved(uid, container, std::move(supplies));
                  }));
}

void PodWorkers::on_resolved(const std::string& uid, const std::string& container,
                             Result<Supplies> supplies) {
  // What was mounted after the Pod's removal is removed like an orphan's volumes.
  if (identity_.on_disk() && supply_.has_volumes(uid)) workers_.try_emplace(uid);
  Worker* worker = find(uid);
  if (!worker || !worker->pod) return settle(uid, container, {}, "");
  if (!supplies) return settle(uid, container, supplies.error(), "CreateContainerConfigError");
  if (!supplies->mounted) return settle(uid, container, supplies->mounted, supplies->reason);
  worker->supplies[container] = *std::move(supplies);
  fill_volumes(uid, container);
}

void PodWorkers::on_files(const std::string& uid, bool late) {
  // The job may have mounted something after the Pod's removal.
  if (supply_.has_volumes(uid)) workers_.try_emplace(uid);
  if (find(uid)) late ? retry_volumes(uid) : mark(uid);
}

// Writes the /etc/hosts that is mounted in all containers of the Pod. Leaves a correct file alone,
// because running containers may be reading it.
Status PodWorkers::write_hosts(const std::string& uid) const {
  std::string path = identity_.hosts_path(uid);
  PodFacts facts = facts_of(uid);
  std::string text = hosts_text(*workers_.at(uid).pod, {facts.pod_ip, facts.second_pod_ip},
                                identity_.dns, read_or_empty("/etc/hosts"));
  text += host_lines(*workers_.at(uid).pod, containers::kNodeHostNames, facts.host_ip);
  text += host_lines(*workers_.at(uid).pod, containers::kOwnHostNames, facts.pod_ip);
  if (read_or_empty(path) == text) return {};
  return write_in_place(path, text, {.mode = 0644, .exact = true});
}

// Creates the files that the kubelet mounts into the container: /etc/hosts and the termination log.
Status PodWorkers::write_files(const std::string& uid, const Action& action) const {
  if (!identity_.on_disk()) return {};
  if (Status s = write_hosts(uid); !s) return s;
  // containerd would create it itself, CRI-O does not.
  if (Status s = make_directory(identity_.log_dir(uid) + "/" + action.container); !s) return s;
  std::string words = termination_path(identity_, uid, action.container, action.attempt);
  if (Status s = make_directory(fs::path(words).parent_path()); !s) return s;
  (void)write_in_place(words, "", {.mode = 0666, .exact = true});
  return {};
}

// ---- containers ----

void PodWorkers::create(const std::string& uid, const Action& action) {
  Worker& worker = workers_[uid];
  ContainerMemory& m = memory_of(uid, action.container);
  m.busy = true;
  m.resolved = false;
  m.image_id.clear();
  Supplies supplies = std::move(worker.supplies[action.container]);
  worker.supplies.erase(action.container);
  if (Status s = check_start_ ? check_start_(*worker.pod) : Status(); !s)
    return settle(uid, action.container, s, "CreateContainerConfigError");
  auto observed = runtime_view_.of(uid);
  std::string target = target_of(*worker.pod, action.container);
  const ContainerStatus* shared = target.empty() ? nullptr : observed->latest(target);
  if (!target.empty() && (!shared || !runs(*shared)))
    return settle(uid, action.container,
                  Error(Code::kUnavailable, "its target container " + target + " isn't running"),
                  "CreateContainerError");
  PodFacts facts = facts_of(uid);
  Lookup lookup = supply_.lookup(std::string(worker.pod->ns()));
  auto devices = worker.devices.find(action.container);
  auto config = container_config(
      {*worker.pod, action.container, worker.images[action.container], action.attempt,
       action.streak, facts, lookup, supplies.volumes, supplies.links,
       devices == worker.devices.end() ? nullptr : &devices->second, shared ? shared->id : ""},
      identity_);
  if (!config) return settle(uid, action.container, config.error(), "CreateContainerConfigError");
  // Its requests must not turn the kernel's OOM killer against a neighbour.
  constexpr int64_t kFirstToKill = 1000;
  if (is_confined_ && is_confined_(worker.pod->ns()))
    config->resources.oom_score_adj = kFirstToKill;
  // With raw packets it could take another Pod's address.
  if (gate_ && gate_->is_confined(uid)) config->security.drop_capabilities.emplace_back("NET_RAW");
  if (int round = round_of(worker.desired, *observed); round > 0)
    config->annotations[kRound] = std::to_string(round);
  Status s = write_files(uid, action);
  if (s && identity_.on_disk() && has_own_users(*worker.pod)) {
    auto root_id = ids_of(identity_.pod_dir(uid));
    if (root_id) config->security.sharing.root_id = *root_id;
    if (!root_id) s = root_id.error();
  }
  if (!s) return settle(uid, action.container, s, "CreateContainerError");
  if (!identity_.on_disk()) return create_in_runtime(uid, action, *config);
  std::vector<std::string> foreign;
  for (const Mount& mount : config->mounts) {
    if (mount.foreign) foreign.push_back(mount.host_path);
    if (stays_inside(mount.sub_path)) foreign.push_back(mount.host_path + "/" + mount.sub_path);
  }
  auto pending = std::make_shared<ContainerConfig>(*std::move(config));
  auto prepare = [pending, dir = identity_.volumes_dir(uid)](bool of_foreign) {
    return prepare_mounts(&pending->mounts, of_foreign, dir, pending->name);
  };
  files_.run(uid, foreign, std::bind_front(prepare, true), [=, this](const Status& prepared) {
    const Worker* now = find(uid);
    if (!now || !now->pod) return settle(uid, action.container, {}, "");
    Status all = prepared ? prepare(false) : prepared;
    if (all) return create_in_runtime(uid, action, *pending);
    settle(uid, action.container, all,
           all.error().code == Code::kTimeout   ? "ContainerCreating"
           : all.error().code == Code::kInvalid ? "CreateContainerConfigError"
                                                : "CreateContainerError");
  });
}

void PodWorkers::create_in_runtime(const std::string& uid, const Action& action,
                                   const ContainerConfig& config) {
  ContainerConfig noted = config;
  // The Pod may have been resized. After a failure, a resize in place tries again and reports it.
  const auto own = pod_resources_of(*workers_[uid].pod);
  if (own && identity_.on_disk() && !create_pod_cgroup(uid, *own))
    noted.annotations[kResources] = without_pod_level(noted.annotations[kResources]);
  std::string container = action.container;
  ContainerStatus made = status_of_new(noted, action.id);
  auto created = [this, uid, container, made = std::move(made)](Result<std::string> id) {
    if (!id) return settle(uid, container, id.error(), "CreateContainerError");
    record(uid, container, false, "Created", "Created container: " + container);
    ContainerStatus status = made;
    status.id = *id;
    status.created_at = ports_.clock.wall_ns();
    runtime_view_.add(std::move(status));
    settle(uid, container, {}, "");
  };
  auto observed = runtime_view_.of(uid);
  const SandboxStatus* now = observed->sandbox();
  SandboxConfig sandbox = sandbox_config(*workers_[uid].pod, identity_, now ? now->attempt : 0);
  sandbox.sharing.root_id = config.security.sharing.root_id;
  runtime_.create_container(action.id, noted, sandbox, lifetime_.bind(std::move(created)));
}

void PodWorkers::start_container(const std::string& uid, const Action& action) {
  memory_of(uid, action.container).busy = true;
  auto observed = runtime_view_.of(uid);
  const ContainerStatus* known = observed->latest(action.container);
  std::string sandbox = known ? known->sandbox_id : "", container = action.container;
  auto started = [this, uid, container, sandbox, id = action.id](Status status) {
    const Worker* worker = find(uid);
    if (status && worker && worker->pod && is_confined_ && is_confined_(worker->pod->ns())) {
      if (Status s = limit_processes(id); !s) ports_.log.warn(s.error().message);
    }
    runtime_view_.refresh_container(id, sandbox, lifetime_.bind([this, uid, container, status, id] {
      settle(uid, container, status, "RunContainerError");
      if (status) post_start(uid, container, id);
    }));
  };
  runtime_.start_container(action.id, lifetime_.bind(started));
}

void PodWorkers::remove_container(const std::string& uid, const Action& action) {
  memory_of(uid, action.container).busy = true;
  std::string container = action.container;
  std::string log, words;
  auto observed = runtime_view_.of(uid);
  if (const ContainerStatus* run = observed->run(action.id)) {
    keep_log(uid, *run);
    log = log_path(uid, *run);
    words = termination_path(identity_, uid, run->name, run->attempt);
  }
  auto removed = [this, uid, action, container, log, words](const Status& status) {
    if (status) runtime_view_.drop_container(action.id);
    if (status && identity_.on_disk()) {
      remove_log(log);
      std::error_code code;
      fs::remove(words, code);
    }
    finish_cleanup(uid, action, status, &memory_of(uid, container).cleanup);
    settle(uid, container, {}, "");
  };
  runtime_.remove_container(action.id, lifetime_.bind(removed));
}

void PodWorkers::settle(const std::string& uid, const std::string& container, const Status& status,
                        const char* reason) {
  Worker* worker = find(uid);
  if (!worker) return;
  ContainerMemory& m = worker->memory.containers[container];
  m.busy = false;
  if (!status) {
    m.reason = reason;
    bool of_runtime = m.reason == "RunContainerError" || m.reason == "CreateContainerError";
    m.message = of_runtime ? with_advice(status.error().message) : status.error().message;
    m.retry_at = ports_.clock.wall_ns() + retry_after(++m.failures);
    record_failure(uid, container, reason, m.message);
    ports_.log.warn("pod " + uid + ", container " + container + ": " + m.message);
  }
  mark(uid);
}

}  // namespace kubus::kubelet
