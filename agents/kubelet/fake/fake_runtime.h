// A runtime in memory, for tests and for simulated nodes. Every operation takes time of its Clock.
// Containers run until a test ends them, or end by themselves as their Pod's annotation
// `kubus.io/fake-exit` says: "CODE after SECONDSs", e.g. "0 after 5s". It outlives its kubelet.
// Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "agents/kubelet/cri/runtime.h"
#include "bus/ports/clock.h"

namespace kubus::kubelet {

constexpr const char* kFakeExit = "kubus.io/fake-exit";

struct FakeExit {
  int code = 0;
  bus::Duration after{};
};
// nullopt: the text is malformed.
std::optional<FakeExit> parse_fake_exit(const std::string& text);

// The durations of operations.
struct FakeTimes {
  bus::Duration call = std::chrono::milliseconds(5);  // every call
  bus::Duration sandbox{}, start{}, pull{};           // in addition
};

// What a subscriber of events gets: an error, nothing, events that are marked as shared, or events.
enum class FakeEvents : uint8_t { kNone, kSilent, kShared, kAll };

class FakeRuntime : public Runtime {
 public:
  explicit FakeRuntime(bus::Clock& clock) : clock_(clock) {}

  // ---- configuration ----
  void set_times(const FakeTimes& times) { times_ = times; }
  // The registry has every image, and none runs as root.
  void has_any_image(bool on) { any_image_ = on; }
  // Containers that are meant to end do so without the annotation, with exit code 0: init
  // containers at once; those of Jobs and Helm hooks after a second, or after 30 s if they name
  // neither command nor arguments. The command `sleep N` takes N seconds.
  void completes_tasks(bool on) { completes_tasks_ = on; }
  // False: it drops what has ended, and done(), configs() and execs() stay empty.
  void remembers(bool on) { remembers_ = on; }
  // True: no sandbox starts before set_pod_cidr(), so all addresses are from the node's range.
  void waits_for_network(bool on) { waits_for_network_ = on; }
  void set_events(FakeEvents events) { events_ = events; }

  // ---- controls for tests ----
  void add_image(const std::string& name) { images_.insert(name); }
  // Adds an image that came from a registry.
  void add_pulled_image(const std::string& name, uint64_t size) {
    images_.insert(name);
    pulled_[name] = size;
  }
  // Sets the memory that a container uses.
  void use_memory(const std::string& container, uint64_t bytes) { memory_[container] = bytes; }
  void add_to_registry(const std::string& name) { registry_.insert(name); }
  // Makes the registry accept only this password.
  void require_password(const std::string& password) { password_ = password; }
  // The next pull of that image hangs until it is cancelled.
  void hang_pull_of(const std::string& name) { silent_images_.insert(name); }
  void set_image_directory(const std::string& path) { image_directory_ = path; }
  // Ends the newest run of that container. `reason` null: the usual one for the exit code.
  void end(const std::string& container, int exit_code, const char* reason = nullptr);
  // Breaks all sandboxes and ends their containers.
  void break_sandbox();
  // Turns the state of the newest run to unknown; it goes on running.
  void lose(const std::string& container);
  // Drops everything, as if the disk had been replaced.
  void wipe() { sandboxes_.clear(), containers_.clear(); }
  // Makes stops of running containers fail.
  void refuse_stops(bool on) { refuses_stops_ = on; }
  // Makes the next operation of that name ("start container") fail.
  void fail_next(const std::string& operation, Error error) { failures_[operation] = error; }
  // Makes all calls fail, and ends the stream of events.
  void away(bool on);
  // Drops the next events.
  void lose_events(int count) { events_to_lose_ = count; }
  // Sets the result of exec for a command's first word; the default is success.
  void answer_exec(const std::string& word, ExecResult result) { execs_[word] = result; }
  void hang_exec_of(const std::string& word) { hanging_.insert(word); }  // until its timeout
  void hang_exec(bool on) { never_ = on; }                               // forever
  // Adds a running container that no kubelet created.
  void add_container(const std::string& id);

  // The other end of each stream that was opened: the side of the process.
  struct OpenedStream {
    std::string what;  // "exec web ls -l", "port 80"
    std::unique_ptr<stream::Stream> end;
  };
  std::vector<OpenedStream>& streams() { return streams_; }

  // ---- observations ----
  size_t stops() const { return stops_; }  // requests, also refused ones
  size_t lists() const { return lists_; }  // of containers, also failed ones
  bool has_events() const { return events_ != FakeEvents::kNone; }
  // Operations that changed something, in order: "create web 0".
  const std::vector<std::string>& done() const { return done_; }
  size_t running() const;
  const std::map<std::string, ContainerConfig>& configs() const { return configs_; }
  const std::map<std::string, SandboxStatus>& sandboxes() const { return sandboxes_; }
  // The newest of each Pod, by the Pod's name.
  const std::map<std::string, SandboxConfig>& sandbox_configs() const { return sandbox_configs_; }
  const std::map<std::string, ContainerStatus>& containers() const { return containers_; }
  const std::set<std::string>& images() const { return images_; }
  const std::string& pod_cidr() const { return pod_cidr_; }
  size_t most_execs() const { return most_execs_; }  // at once
  // "true web"
  const std::vector<std::string>& execs() const { return seen_execs_; }

  void version(Done<RuntimeVersion> done) override;
  void status(Done<RuntimeState> done) override;
  void set_pod_cidr(const std::string& cidr, Done<void> done) override;
  void watch_events(std::function<void(const RuntimeEvent&)> on_event, Done<void> done) override;
  void run_sandbox(const SandboxConfig& config, Done<std::string> done) override;
  void stop_sandbox(const std::string& id, Done<void> done) override;
  void remove_sandbox(const std::string& id, Done<void> done) override;
  void sandbox_status(const std::string& id, Done<SandboxStatus> done) override;
  void list_sandboxes(const Labels& labels, Done<std::vector<SandboxStatus>> done) override;
  void create_container(const std::string& sandbox_id, const ContainerConfig& config,
                        const SandboxConfig& sandbox, Done<std::string> done) override;
  void start_container(const std::string& id, Done<void> done) override;
  void stop_container(const std::string& id, const std::string& signal, int64_t grace_seconds,
                      Done<void> done) override;
  void remove_container(const std::string& id, Done<void> done) override;
  void container_status(const std::string& id, Done<ContainerStatus> done) override;
  void list_containers(const Labels& labels, Done<std::vector<ContainerStatus>> done) override;
  void update_resources(const std::string& id, const Resources&, Done<void> done) override;
  void reopen_log(const std::string& id, Done<void> done) override;
  void exec(const std::string& id, const std::vector<std::string>& command, int64_t timeout_seconds,
            Done<ExecResult> done) override;
  void open_exec(const std::string& id, const StreamOptions& options,
                 Done<std::unique_ptr<stream::Stream>> done) override;
  void open_attach(const std::string& id, const StreamOptions& options,
                   Done<std::unique_ptr<stream::Stream>> done) override;
  void open_port(const std::string& sandbox_id, int port,
                 Done<std::unique_ptr<stream::Stream>> done) override;
  void usage(const Labels& labels, Done<std::vector<Usage>> done) override;
  void image_status(const std::string& image, Done<std::optional<Image>> done) override;
  std::function<void()> pull_image(const std::string& image, const Credentials& credentials,
                                   Done<std::string> done) override;
  void list_images(Done<std::vector<Image>> done) override;
  void remove_image(const std::string& image, Done<void> done) override;
  void image_directory(Done<std::string> done) override;

 protected:
  void finish(ContainerStatus& c, int exit_code, const char* reason);
  Result<ContainerStatus*> find(const std::string& id);

 private:
  // Computes the result now and delivers it after the latency.
  template <class T>
  void answer(const char* operation, Done<T> done, std::function<Result<T>()> work,
              bus::Duration besides = {});
  void publish(const std::string& id, bool ended);
  void after_latency(std::function<void()> call);
  void note(std::string what);
  void narrow_common(const Labels& labels);
  std::string next_ip() const;
  std::optional<FakeExit> exit_of(const ContainerConfig& config, const Labels& of_pod) const;
  void end_by_itself(const ContainerStatus& c);
  void open_stream(const std::string& what, Done<std::unique_ptr<stream::Stream>> done);
  ContainerStatus* newest(const std::string& container);

  bus::Clock& clock_;
  FakeTimes times_;
  bool any_image_ = false, remembers_ = true, completes_tasks_ = false;
  std::map<std::string, SandboxStatus> sandboxes_;
  std::optional<Labels>
      common_;  // of all sandboxes and containers so far: lists need not check them
  std::map<std::string, SandboxConfig> sandbox_configs_;
  std::map<std::string, ContainerStatus> containers_;
  std::map<std::string, ContainerConfig> configs_;
  std::set<std::string> images_, registry_, silent_images_;
  std::string image_directory_ = "/", password_;
  std::map<std::string, uint64_t> pulled_, memory_;
  std::map<std::string, Error> failures_;
  std::vector<std::string> done_;
  std::string pod_cidr_;
  bool waits_for_network_ = false;
  std::vector<std::pair<SandboxConfig, Done<std::string>>> waiting_sandboxes_;
  std::vector<OpenedStream> streams_;
  bool away_ = false, never_ = false, refuses_stops_ = false;
  size_t stops_ = 0, lists_ = 0;
  FakeEvents events_ = FakeEvents::kNone;
  int events_to_lose_ = 0;
  std::function<void(const RuntimeEvent&)> on_event_;  // null: no stream is open
  Done<void> on_stream_end_;
  std::map<std::string, ExecResult> execs_;
  std::set<std::string> hanging_;
  size_t execs_now_ = 0, most_execs_ = 0;
  std::vector<std::string> seen_execs_;
  int next_ = 1;
  std::map<int, std::unique_ptr<bus::Timer>> answers_;
  std::map<std::string, std::unique_ptr<bus::Timer>> exits_;  // by container
  std::map<std::string, FakeExit> planned_exits_;             // by container, until it starts
};

}  // namespace kubus::kubelet
