#include "tests/incidents/machine.h"

#include <fmt/format.h>

#include "agents/kubelet/kubelet.h"

namespace kubus::incidents {
namespace {

constexpr int64_t kGiB = int64_t{1} << 30;

class FactGauges : public kubelet::Gauges {
 public:
  explicit FactGauges(const Machine& machine) : machine_(machine) {}
  kubelet::Readings read(const std::string&) override {
    using kubelet::Signal;
    kubelet::Readings out;
    for (auto [signal, name] : {std::pair(Signal::kMemory, "memory"), {Signal::kNodeDisk, "disk"}})
      out.of(signal) = {machine_.fact(name) == "full" ? 1 << 20 : 6 * kGiB, 8 * kGiB};
    return out;
  }
  // Enough for an eviction to help.
  kubelet::FileUse files_below(const std::string&) override { return {2 * kGiB, 10}; }
  std::map<std::string, int64_t> tasks() override { return {}; }

 private:
  const Machine& machine_;
};

}  // namespace

Machine::Machine(bus::sim::World& world, int number, const std::string& directory,
                 const Facts& facts, const json::object& images)
    : FakeRuntime(world.add_host(fmt::format("runtime-{}", number)).ports().clock),
      number_(number),
      name_(fmt::format("n{}", number)),
      directory_(directory + "/" + name_),
      facts_(facts),
      images_(images),
      host_(world.add_host(name_)),
      network_(host_.ports().clock) {
  remembers(false);
  add_image("pause");  // a kubelet evicts only after it has listed an image
  for (const auto& image : images) add_to_registry(std::string(image.key()));
}

Machine::~Machine() = default;

void Machine::start_kubelet() {
  kubelet::KubeletOptions options;
  options.client = {ClusterName(kClusterName), Actor("kubelet:" + name_)};
  options.node = {name_, fmt::format("198.18.0.{}", number_), "v1"};
  options.node.machine = {
      .hostname = name_, .architecture = "amd64", .cpus = 4, .memory_bytes = 8 * kGiB};
  options.node.keep_hours = 24;
  options.state_dir = directory_;
  options.gauges = std::make_shared<FactGauges>(*this);
  options.reclaim.thresholds = must(kubelet::parse_thresholds({kubelet::kEvictionHard}));
  options.reclaim.hold_pressure = std::chrono::seconds(20);
  kubelet_ = std::make_unique<kubelet::Kubelet>(host_.ports(), *this, *this, options);
}

void Machine::follow_facts() {
  if (!kubelet_) start_kubelet();
  away(fact("runtime") == "down");
  bool down = fact("power") == "down";
  if (down) break_sandbox();
  if (down && !host_.paused()) host_.pause();
  if (!down && host_.paused()) host_.resume();
}

std::vector<std::shared_ptr<Process>> Machine::processes() {
  std::vector<std::shared_ptr<Process>> out;
  for (const auto& [id, status] : containers()) {
    if (status.state == kubelet::ContainerState::kRunning) out.push_back(processes_.at(id));
  }
  return out;
}

std::shared_ptr<Process> Machine::listener(const std::string& address, const std::string& port) {
  for (const auto& process : processes()) {
    if (process->address == address && process->port == port) return process;
  }
  return nullptr;
}

void Machine::exit(const Process& process, int code, const char* reason) {
  if (auto status = find(process.id)) finish(**status, code, reason);
}

void Machine::fail_by_fact(const std::string& operation, const std::string& name) {
  if (std::string error = fact(name); !error.empty())
    fail_next(operation, Error(Code::kInternal, error));
}

void Machine::run_sandbox(const kubelet::SandboxConfig& config, Done<std::string> done) {
  fail_by_fact("run sandbox", "sandbox");
  FakeRuntime::run_sandbox(config, std::move(done));
}

void Machine::create_container(const std::string& sandbox_id,
                               const kubelet::ContainerConfig& config,
                               const kubelet::SandboxConfig& sandbox, Done<std::string> done) {
  auto process = std::make_shared<Process>(Process{
      .ns = sandbox.ns,
      .pod = sandbox.name,
      .address = sandboxes().contains(sandbox_id) ? sandboxes().at(sandbox_id).ips.front() : "",
      .log = sandbox.log_directory + "/" + config.log_path,
      .config = config});
  for (const auto& [name, value] : config.environment) process->variables[name] = value;
  for (const std::string& argument : config.args) {
    std::string name, value;
    if (RE2::FullMatch(argument, "--(.*?)=(.*)", &name, &value)) process->variables[name] = value;
  }
  fail_by_fact("create container", "create");
  FakeRuntime::create_container(sandbox_id, config, sandbox,
                                [this, process, done](Result<std::string> id) {
                                  if (id) processes_[process->id = *id] = process;
                                  done(std::move(id));
                                });
}

// Like containerd, it records a failed start as the container's end.
void Machine::start_container(const std::string& id, Done<void> done) {
  const std::vector<std::string>& command = processes_.at(id)->config.command;
  std::string error = fact("start");
  if (error.empty() && !command.empty() && command[0] != "/bin/app")
    error = fmt::format("exec: \"{0}\": stat {0}: no such file or directory", command[0]);
  if (auto status = find(id); status && !error.empty()) {
    (*status)->message = fmt::format(
        "failed to create containerd task: failed to create shim task: OCI runtime create failed: "
        "runc create failed: unable to start container process: {}: unknown",
        error);
    finish(**status, 128, "StartError");
    fail_next("start container", Error(Code::kInternal, (*status)->message));
  }
  FakeRuntime::start_container(id, std::move(done));
}

void Machine::usage(const kubelet::Labels& labels, Done<std::vector<kubelet::Usage>> done) {
  fail_by_fact("usage", "usage");
  FakeRuntime::usage(labels, [this, done](Result<std::vector<kubelet::Usage>> all) {
    if (!all) return done(all);
    for (kubelet::Usage& one : *all) {
      one.cpu_ns = processes_.at(one.container_id)->cpu_ns;
      one.memory_bytes = processes_.at(one.container_id)->memory_bytes;
    }
    done(std::move(all));
  });
}

std::function<void()> Machine::pull_image(const std::string& image,
                                          const kubelet::Credentials& credentials,
                                          Done<std::string> done) {
  std::string error = fact("pull");
  if (error.empty() && !images_.contains(image)) error = image + ": not found";
  if (error.empty() && credentials.password != fact("registry-password"))
    error = "pulling from the host failed with status code 401 Unauthorized";
  if (error == "hangs") {
    hang_pull_of(image);
  } else if (!error.empty()) {
    fail_next("pull", Error(error.ends_with("not found") ? Code::kNotFound : Code::kInternal,
                            fmt::format("failed to pull and unpack image \"{0}\": failed to "
                                        "resolve reference \"{0}\": {1}",
                                        image, error)));
  }
  return FakeRuntime::pull_image(image, credentials, std::move(done));
}

void Machine::get(const http::ClientRequest& request, Done<http::ClientAnswer> done) {
  const std::string& path = request.message.target;
  network_.refuse(path);
  if (auto server = listener(request.host, request.port))
    network_.answer(path, path == "/ready" ? server->status : 404);
  network_.get(request, std::move(done));
}

void Machine::connect(const std::string& host, int port, bus::Duration timeout, Done<void> done) {
  network_.refuse(std::to_string(port));
  if (listener(host, std::to_string(port))) network_.answer(std::to_string(port), 200);
  network_.connect(host, port, timeout, std::move(done));
}

void Machine::health(const std::string& host, int port, const std::string&, bus::Duration timeout,
                     Done<void> done) {
  connect(host, port, timeout, std::move(done));
}

}  // namespace kubus::incidents
