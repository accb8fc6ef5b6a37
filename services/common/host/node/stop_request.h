// How `kubus down` requests the kubelet to stop its Pods: two files in the kubelet's state
// directory, so it needs no bus. A request lasts as long as its process holds a lock: after Ctrl-C
// or a power cut, the Pods run again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus {

class StopRequest {
 public:
  explicit StopRequest(std::string kubelet_dir) : dir_(std::move(kubelet_dir)) {}
  ~StopRequest();
  StopRequest(const StopRequest&) = delete;

  // Blocks while another request lasts. `seconds`: the longest grace period.
  Status send(int64_t seconds);
  // Returns the number of Pods that still run; nullopt: the kubelet hasn't answered yet.
  std::optional<int64_t> answer() const;

 private:
  std::string dir_;
  int fd_ = -1;
};

// Blocks while a request lasts.
void await_stop_request(const std::string& kubelet_dir);

// For the kubelet. Returns the seconds of the request; nullopt: there is none.
std::optional<int64_t> read_stop_request(const std::string& kubelet_dir);

void answer_stop_request(const std::string& kubelet_dir, int64_t running_pods);

}  // namespace kubus
