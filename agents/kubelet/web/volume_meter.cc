#include "agents/kubelet/web/volume_meter.h"

#include <algorithm>

namespace kubus::kubelet {
namespace {

constexpr std::chrono::seconds kPatienceForVolumes{1};
constexpr std::chrono::milliseconds kCollectVolumesEvery{10};

constexpr auto kHasAnswered = [](const auto& entry) {
  return entry.second.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
};

}  // namespace

void VolumeMeter::measure(const std::vector<Object>& pods, Done done) {
  if (round_) return round_->waiting.push_back(std::move(done));
  std::erase_if(unfinished_, kHasAnswered);
  round_ = std::make_shared<Round>(
      Round{clock_.now() + kPatienceForVolumes, pods.size(), {}, {std::move(done)}});
  for (const Object& pod : pods) {
    locate_(pod, [this, round = std::weak_ptr(round_), pod](const Paths& paths) {
      if (round.expired()) return;
      --round_->locating;
      for (const auto& [claim, path] : paths) start_reading({std::string(pod.ns()), claim}, path);
    });
  }
  collect();
}

// A volume gets no second reading before the first has ended.
void VolumeMeter::start_reading(ClaimKey claim, const std::string& path) {
  if (round_->readings.contains(claim)) return;
  if (!unfinished_.contains(path)) unfinished_[path] = read_(path);
  round_->readings[std::move(claim)] = unfinished_[path];
}

void VolumeMeter::collect() {
  bool complete = round_->locating == 0 && std::ranges::all_of(round_->readings, kHasAnswered);
  if (!complete && clock_.now() < round_->deadline) {
    timer_ = clock_.after(kCollectVolumesEvery, [this] { collect(); });
    return;
  }
  Round round = std::move(*std::exchange(round_, nullptr));
  VolumeUses uses;
  for (const auto& entry : round.readings) {
    if (auto use = kHasAnswered(entry) ? entry.second.get() : std::nullopt)
      uses[entry.first] = *use;
  }
  for (const Done& done : round.waiting) done(uses);
}

}  // namespace kubus::kubelet
