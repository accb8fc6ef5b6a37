// A simulated machine with a real kubelet. Its faults follow from the facts that README.md lists.
#pragma once

#include <memory>
#include <vector>

#include "agents/kubelet/fake/fake_network.h"
#include "agents/kubelet/fake/fake_runtime.h"
#include "bus/sim/world.h"
#include "tests/incidents/text.h"

namespace kubus::kubelet {
class Kubelet;
}

namespace kubus::incidents {

inline constexpr const char* kClusterName = "incidents";

// One run of a container.
struct Process {
  std::string id, ns, pod, address, log;
  kubelet::ContainerConfig config;
  Variables variables;  // the environment, arguments like --NAME=VALUE, and the files it has read
  int age = 0;          // in seconds
  size_t reached = 0;   // the number of instructions that have succeeded
  std::string port, password;  // of its server; no port: it doesn't listen
  int status = 200;            // of its server's answers
  bool relays_error = false;   // it answers requests with an error, but passes its probe
  uint64_t cpu_ns = 0, memory_bytes = 20 << 20;
};

class Machine final : public kubelet::FakeRuntime, public kubelet::Network {
 public:
  // `images`: the registry has its keys. The references must outlive the machine.
  Machine(bus::sim::World& world, int number, const std::string& directory, const Facts& facts,
          const json::object& images);
  ~Machine() override;

  // Starts and stops the kubelet and the runtime as the facts say.
  void follow_facts();
  std::string fact(const std::string& name) const { return facts_.get(name, name_); }
  std::vector<std::shared_ptr<Process>> processes();  // that run
  std::shared_ptr<Process> listener(const std::string& address, const std::string& port);
  void exit(const Process& process, int code, const char* reason);

  void run_sandbox(const kubelet::SandboxConfig& config, Done<std::string> done) override;
  void create_container(const std::string& sandbox_id, const kubelet::ContainerConfig& config,
                        const kubelet::SandboxConfig& sandbox, Done<std::string> done) override;
  void start_container(const std::string& id, Done<void> done) override;
  void usage(const kubelet::Labels& labels, Done<std::vector<kubelet::Usage>> done) override;
  std::function<void()> pull_image(const std::string& image,
                                   const kubelet::Credentials& credentials,
                                   Done<std::string> done) override;

  void get(const http::ClientRequest& request, Done<http::ClientAnswer> done) override;
  void connect(const std::string& host, int port, bus::Duration timeout, Done<void> done) override;
  void health(const std::string& host, int port, const std::string& service, bus::Duration timeout,
              Done<void> done) override;

 private:
  void start_kubelet();
  void fail_by_fact(const std::string& operation, const std::string& name);

  int number_;
  std::string name_, directory_;
  const Facts& facts_;
  const json::object& images_;
  bus::sim::Host& host_;
  kubelet::FakeNetwork network_;
  std::map<std::string, std::shared_ptr<Process>> processes_;
  std::unique_ptr<kubelet::Kubelet> kubelet_;
};

}  // namespace kubus::incidents
