// Measures the file systems of the claims that Pods use, on request. Loop thread only.
#pragma once

#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "bus/ports/ports.h"
#include "schemas/lib/object.h"

namespace kubus::kubelet {

struct VolumeUse {
  uint64_t capacity = 0, available = 0, used = 0;  // bytes
  uint64_t inodes = 0, inodes_free = 0, inodes_used = 0;
};
using ClaimKey = std::pair<std::string, std::string>;  // namespace, name
using VolumeUses = std::map<ClaimKey, VolumeUse>;

// Reads the numbers of `df`; for a directory with a project quota, those of the quota. The result
// isn't ready for as long as the file system's server is silent.
using VolumeReading = std::shared_future<std::optional<VolumeUse>>;
VolumeReading start_volume_reading(const std::string& path);

class VolumeMeter {
 public:
  using Paths = std::map<std::string, std::string>;  // by the claim's name
  // Calls back, at once or later, with the directories of the Pod's claims.
  using Locate = std::function<void(const Object& pod, std::function<void(const Paths&)>)>;
  using Read = std::function<VolumeReading(const std::string& path)>;
  using Done = std::function<void(const VolumeUses&)>;

  VolumeMeter(bus::Clock& clock, Locate locate, Read read = start_volume_reading)
      : clock_(clock), locate_(std::move(locate)), read_(std::move(read)) {}

  // Calls `done` now or within a second, without the volumes that haven't answered by then.
  // Requests that overlap share a measurement.
  void measure(const std::vector<Object>& pods, Done done);

 private:
  struct Round {
    bus::Instant deadline;
    size_t locating = 0;  // Pods
    std::map<ClaimKey, VolumeReading> readings;
    std::vector<Done> waiting;
  };
  void start_reading(ClaimKey claim, const std::string& path);
  void collect();

  bus::Clock& clock_;
  Locate locate_;
  Read read_;
  std::shared_ptr<Round> round_;
  std::map<std::string, VolumeReading> unfinished_;  // by path
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::kubelet
