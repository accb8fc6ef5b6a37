// Replays an archive file on a bus of its own: runs nats-server, kubus-replay and, for clients of
// the Kubernetes API, kubus-gateway. Their temporary directory has the layout of a cluster's.
// Everything ends and is removed with this object, or when this process ends.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agents/machine/state/config.h"
#include "agents/machine/state/layout.h"
#include "services/common/host/os/child_process.h"

namespace kubus::machine::commands {

struct PrivateReplayOptions {
  std::string file;
  // Instead of `file`: writes the archive to the given path in the temporary directory.
  std::function<Status(const std::string& path)> fetch;
  // Instead of a bus of its own: credentials of the user `replay` on another bus.
  std::string credentials;
  std::string name = "file";       // the cluster is called "replay.<name>"
  std::vector<std::string> range;  // options of kubus-replay for range and speed
  std::string api;                 // ADDRESS:PORT of the API, port 0: any; "" : none
  bool standing = false;           // stays at the end of the file, for questions about its history
  std::vector<std::string> may;    // the rights of program_credentials(); empty: no such user
};

class PrivateReplay {
 public:
  // Returns when the replay answers requests. Errors come from kubus-replay (an invalid file or
  // range), or name the program that can't be started.
  static Result<std::unique_ptr<PrivateReplay>> start(const PrivateReplayOptions& options);
  PrivateReplay(const PrivateReplay&) = delete;

  const Layout& layout() const { return layout_; }
  const ClusterConfig& config() const { return config_; }
  // The path of a file like that of `kubus user create`.
  std::string program_credentials() const;
  // When the file was exported, in Unix nanoseconds; 0: it was fetched just now.
  int64_t time_ns() const { return time_ns_; }
  // The first process that has ended; null while all run.
  ChildProcess* ended();

 private:
  PrivateReplay() = default;
  Status make_directory();
  Status prepare(const PrivateReplayOptions& options);
  Status add_program_user(const std::vector<std::string>& may);
  Status run(const PrivateReplayOptions& options);
  Status run_gateway(const PrivateReplayOptions& options);
  Result<ChildProcess*> add(const std::vector<std::string>& argv, const std::string& log);

  Layout layout_;
  ClusterConfig config_;
  int64_t time_ns_ = 0;
  std::unique_ptr<TemporaryDirectory> directory_;        // removed last
  std::vector<std::unique_ptr<ChildProcess>> children_;  // in starting order
};

}  // namespace kubus::machine::commands
