// The container runtime as a port. Adapters: cri/ (CRI runtimes over gRPC) and fake/ (in memory).
// Every call returns at once and calls its completion exactly once, later, on the loop thread;
// never after the Runtime is destroyed. Errors: kNotFound (no such sandbox, container or image),
// kTimeout, kUnavailable (the runtime doesn't answer), kInvalid (it rejects the request),
// kInternal. Times are unix nanoseconds; 0: never.
#pragma once

#include <boost/container/flat_map.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/common/host/node/resolv_conf.h"
#include "services/common/net/bytestream/stream.h"

namespace kubus::kubelet {

// Flat: every status of a container has two of them, and a tree needs an allocation for each entry.
using Labels = boost::container::flat_map<std::string, std::string>;

// An annotation of containers: "init", "sidecar", or "job" for the others of a Job's Pod.
constexpr const char* kRole = "io.kubus.role";

struct PortMapping {
  std::string protocol = "TCP";  // TCP, UDP, SCTP
  int container_port = 0, host_port = 0;
  std::string host_ip;
};

using agents::DnsConfig;

// The users and the groups of a user namespace: 0 to 65535, which are others on the node.
constexpr uint32_t kIdsPerPod = 65'536;

// Namespaces that are shared with the node, and whether containers share process IDs.
struct Sharing {
  bool host_network = false, host_pid = false, host_ipc = false, pod_pid = false;
  std::string pid_of = {};  // not "" : the process IDs of that container
  // The node's ID for root of the Pod's user namespace; 0: the Pod has none. Mounts are mapped, so
  // that their files have the same owners inside as on the node.
  uint32_t root_id = 0;
};

struct SandboxConfig {
  std::string name, uid, ns;
  uint32_t attempt = 0;
  std::string hostname, log_directory, cgroup_parent;
  std::optional<DnsConfig> dns;  // nullopt: the node's
  std::vector<PortMapping> ports;
  Labels labels, annotations;
  Labels sysctls;
  Sharing sharing;
  bool privileged = false;  // must be set if any container is privileged
  std::string runtime_handler;
};

struct Mount {
  std::string container_path, host_path;
  bool read_only = false;
  enum class Propagation : uint8_t { kPrivate, kHostToContainer, kBidirectional };
  Propagation propagation = Propagation::kPrivate;
  bool recursive_read_only = false;  // also what is mounted below it
  // For the kubelet's preparation of a file system that the Pod names: see prepare_mounts().
  bool foreign = false, is_file = false;
  std::string sub_path = {};
};

struct Device {
  std::string container_path, host_path;
  std::string permissions;  // any of r, w and m (create nodes)
};

struct Resources {
  int64_t cpu_period_us = 0, cpu_quota_us = 0, cpu_shares = 0;  // 0: unset
  int64_t memory_limit_bytes = 0, oom_score_adj = 0;
  std::map<std::string, int64_t> huge_page_bytes;  // by page size: "2MB"
};

struct Security {
  bool privileged = false, read_only_root = false, no_new_privileges = false;
  std::optional<int64_t> run_as_user, run_as_group;
  std::string run_as_username;  // only if run_as_user isn't set
  std::vector<int64_t> supplemental_groups;
  std::vector<std::string> add_capabilities, drop_capabilities;
  bool unconfined = false;      // no seccomp filter
  std::string seccomp_profile;  // a file; "" : the runtime's default
  bool unmasked = false;        // all of /proc is visible
  std::string apparmor;         // "RuntimeDefault", "Localhost", "Unconfined"; "" : the default
  std::string apparmor_profile;
  Sharing sharing;
};

struct ContainerConfig {
  std::string name;
  uint32_t attempt = 0;
  std::string image;       // the id from image_status()
  std::string image_name;  // as written in the Pod: CRI-O checks signatures by it
  std::vector<std::string> command, args;
  std::string working_dir;
  std::vector<std::pair<std::string, std::string>> environment;
  std::vector<Mount> mounts;
  std::vector<Device> devices;
  std::vector<std::string> cdi_devices;  // "example.com/gpu=0"
  Labels labels, annotations;
  std::string log_path;  // below the sandbox's log_directory
  bool stdin_open = false, stdin_once = false, tty = false;
  Resources resources;
  Security security;
};

struct SandboxStatus {
  std::string id, name, uid, ns;
  uint32_t attempt = 0;
  bool ready = false;
  int64_t created_at = 0;
  std::vector<std::string> ips;  // empty on the node's network, and in lists
  Labels labels, annotations;    // not in lists
};

enum class ContainerState : uint8_t { kCreated, kRunning, kExited, kUnknown };

struct ContainerStatus {
  std::string id, sandbox_id, name;  // sandbox_id: in lists only
  uint32_t attempt = 0;
  ContainerState state = ContainerState::kUnknown;
  int64_t created_at = 0;
  Labels labels, annotations;  // not in lists
  std::string image, image_ref;
  // Not in lists:
  int64_t started_at = 0, finished_at = 0;
  int exit_code = 0;
  std::string reason, message;
};

struct Image {
  std::string id;
  std::vector<std::string> tags, digests;
  uint64_t size = 0;
  std::optional<int64_t> uid;  // the numeric user it runs as, if it has one
  std::string user;            // or the user's name
  bool pinned = false;         // the runtime needs it
  friend bool operator==(const Image&, const Image&) = default;
};

// Empty: the runtime uses the credentials of its own configuration.
struct Credentials {
  std::string user, password, server, identity_token, registry_token;
  std::string secret;  // identifies the pull secret that holds them; "" : the node's own
  bool empty() const {
    return user.empty() && password.empty() && identity_token.empty() && registry_token.empty();
  }
};

struct RuntimeHandler {
  std::string name;  // "" : the default one
  bool user_namespaces = false;
  friend bool operator==(const RuntimeHandler&, const RuntimeHandler&) = default;
};

struct RuntimeState {
  bool runtime_ready = false, network_ready = false;
  std::string message;  // the reason if not ready
  // By name. containerd 1 reports none.
  std::vector<RuntimeHandler> handlers = {};
};

struct RuntimeVersion {
  std::string name, version;
  friend bool operator==(const RuntimeVersion&, const RuntimeVersion&) = default;
};

struct ExecResult {
  std::string out, err;
  int exit_code = 0;
};

struct Usage {
  std::string container_id;
  Labels labels;
  int64_t at = 0;
  uint64_t cpu_ns = 0, memory_bytes = 0;
  uint64_t disk_bytes = 0, inodes = 0;  // of its own files, without volumes and logs
};

// The channels of a process's stream. With a terminal there is no separate error channel.
struct StreamOptions {
  std::vector<std::string> command;  // for exec
  bool in = false, out = false, err = false, tty = false;
};

struct RuntimeEvent {
  std::string id;      // of a sandbox or a container; it may belong to another client
  bool ended = false;  // it has stopped or was removed
  // The runtime gives each event to only one of its subscribers, so this one may miss some.
  bool shared = false;
};

class Runtime {
 public:
  template <class T>
  using Done = std::function<void(Result<T>)>;

  virtual ~Runtime() = default;

  virtual void version(Done<RuntimeVersion> done) = 0;
  virtual void status(Done<RuntimeState> done) = 0;
  // Sets the address range for this node's Pods; runtimes with a network configuration of their own
  // ignore it.
  virtual void set_pod_cidr(const std::string& cidr, Done<void> done) = 0;
  // Calls `on_event` for each change of a sandbox or a container, and `done` when the stream ends.
  // A runtime without events ends it at once, perhaps during this call, or stays silent. Only one
  // stream can be open.
  virtual void watch_events(std::function<void(const RuntimeEvent&)> on_event, Done<void> done) = 0;

  // Returns the sandbox's id.
  virtual void run_sandbox(const SandboxConfig& config, Done<std::string> done) = 0;
  // Kills its containers and releases its network. Succeeds if the sandbox is stopped or absent
  // already, as do the other stops and removals.
  virtual void stop_sandbox(const std::string& id, Done<void> done) = 0;
  // Also removes its containers.
  virtual void remove_sandbox(const std::string& id, Done<void> done) = 0;
  virtual void sandbox_status(const std::string& id, Done<SandboxStatus> done) = 0;
  // Returns the path of its network namespace; "" if the runtime names none.
  virtual void sandbox_network(const std::string& /*id*/, Done<std::string> done) {
    done(std::string());
  }
  // Returns the sandboxes with all of `labels`.
  virtual void list_sandboxes(const Labels& labels, Done<std::vector<SandboxStatus>> done) = 0;

  virtual void create_container(const std::string& sandbox_id, const ContainerConfig& config,
                                const SandboxConfig& sandbox, Done<std::string> done) = 0;
  virtual void start_container(const std::string& id, Done<void> done) = 0;
  // Sends `signal` ("" : that of the image), and SIGKILL after `grace_seconds`. Completes when the
  // container has ended.
  virtual void stop_container(const std::string& id, const std::string& signal,
                              int64_t grace_seconds, Done<void> done) = 0;
  virtual void remove_container(const std::string& id, Done<void> done) = 0;
  virtual void container_status(const std::string& id, Done<ContainerStatus> done) = 0;
  virtual void list_containers(const Labels& labels, Done<std::vector<ContainerStatus>> done) = 0;
  virtual void update_resources(const std::string& id, const Resources& resources,
                                Done<void> done) = 0;
  virtual void reopen_log(const std::string& id, Done<void> done) = 0;
  virtual void exec(const std::string& id, const std::vector<std::string>& command,
                    int64_t timeout_seconds, Done<ExecResult> done) = 0;
  // The same for a command that changes nothing. After its time, its children are killed first,
  // so the command itself goes on for a moment.
  virtual void probe(const std::string& id, const std::vector<std::string>& command,
                     int64_t timeout, Done<ExecResult> done) {
    exec(id, command, timeout, std::move(done));
  }
  // Opens a stream to a new process in the container, to its main process, or to a port of the
  // sandbox. The end of the stream carries the exit code. The receiver must set its handlers during
  // the call of `done`.
  virtual void open_exec(const std::string& id, const StreamOptions& options,
                         Done<std::unique_ptr<stream::Stream>> done) = 0;
  virtual void open_attach(const std::string& id, const StreamOptions& options,
                           Done<std::unique_ptr<stream::Stream>> done) = 0;
  virtual void open_port(const std::string& sandbox_id, int port,
                         Done<std::unique_ptr<stream::Stream>> done) = 0;
  virtual void usage(const Labels& labels, Done<std::vector<Usage>> done) = 0;

  // nullopt: the image isn't present.
  virtual void image_status(const std::string& image, Done<std::optional<Image>> done) = 0;
  // Returns a function that ends the pull early, with an error; it does nothing afterwards.
  virtual std::function<void()> pull_image(const std::string& image, const Credentials& credentials,
                                           Done<std::string> done) = 0;
  virtual void list_images(Done<std::vector<Image>> done) = 0;
  virtual void remove_image(const std::string& image, Done<void> done) = 0;
  // Returns a directory in the file system that holds the images.
  virtual void image_directory(Done<std::string> done) = 0;
};

}  // namespace kubus::kubelet
