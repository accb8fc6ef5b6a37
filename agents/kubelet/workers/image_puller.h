// Runs pulls, and ends those that are no longer needed or receive no data. Loop thread only.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

// CRI reports no progress, and containerd 1.6 waits forever for a silent registry. Its unfinished
// downloads are files, but they don't name their image. So a pull has stalled if one of them was
// created or has grown since the pull began, and then none has changed for this long.
inline constexpr std::chrono::minutes kMaxPullSilence{2};

class ImagePuller {
 public:
  struct Request {
    std::string image;
    std::vector<Credentials> credentials;  // tried in this order; at least one
    std::function<bool()> needed;          // checked every second
    // Receives the runtime's name of the image, and the credentials of the last attempt.
    std::function<void(Result<std::string>, const Credentials&)> done;
  };

  ImagePuller(bus::Clock& clock, Runtime& runtime) : clock_(clock), runtime_(runtime) {}
  void pull(Request request);

 private:
  using Downloads = std::map<std::string, uintmax_t>;  // sizes by directory
  struct Pull {
    Request request;
    size_t tried = 0;
    Downloads at_start = {};
    bus::Instant started = {};
    std::function<void()> cancel = {};
    std::optional<Error> cancelled = {};  // the reason
  };
  using Pulls = std::list<Pull>;

  void attempt(Pulls::iterator pull);
  void on_pulled(Pulls::iterator pull, Result<std::string> result);
  void read_downloads();
  bool has_stalled(const Pull& pull) const;
  void check();

  bus::Clock& clock_;
  Runtime& runtime_;
  Pulls pulls_;
  std::optional<std::string> directory_;  // of containerd's downloads; nullopt: not known yet
  Downloads downloads_;
  bus::Instant downloads_changed_;
  std::unique_ptr<bus::Timer> timer_;  // while there are pulls
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
