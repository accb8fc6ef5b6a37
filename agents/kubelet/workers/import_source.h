// Shows containerd the node's server of imported images, but only during pulls that may need it.
// containerd 2 reports that server's "not found" in place of a registry's refused password or
// untrusted certificate. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agents/kubelet/workers/configs.h"
#include "bus/ports/ports.h"

namespace kubus::kubelet {

class ImportSource {
 public:
  // Hides the server, which an interrupted pull may have left in the files.
  ImportSource(bus::Log& log, const ImageOptions& options);

  bool is_used() const { return !registries_dir_.empty(); }
  // False until the server has started for the first time.
  bool is_known() const;
  // containerd asks the server first for as long as one of the results exists.
  std::shared_ptr<void> offer();
  // Counts how often the server was shown or hidden. It is shown while the count is odd.
  uint64_t switches() const { return state_->switches; }
  bool was_shown_since(uint64_t earlier) const { return earlier % 2 == 1 || earlier != switches(); }
  // Calls `then` as soon as the server is hidden, which can be at once.
  void when_hidden(std::function<void()> then);

 private:
  // An offer can outlive this object.
  struct State {
    uint64_t switches = 0;
    std::vector<std::function<void()>> waiting;
  };

  bus::Log& log_;
  std::string registries_dir_, host_file_;
  std::weak_ptr<void> offered_;
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace kubus::kubelet
