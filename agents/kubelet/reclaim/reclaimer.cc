#include "agents/kubelet/reclaim/reclaimer.h"

#include <algorithm>
#include <filesystem>

#include "agents/kubelet/pods/desired.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

constexpr std::chrono::seconds kCheckEvery{10}, kMaxWaitForEviction{30};
constexpr std::chrono::milliseconds kCheckWhileFreeing{250};
constexpr std::chrono::minutes kCollectImagesEvery{5};
constexpr int64_t kMinGrace = 1, kMaxGraceToWait = 3600;  // seconds
// Kept files go a little before images: by default the node is tainted for pressure at that level.
constexpr int kPercentEarlier = 2;

// How many bytes are missing until the disk is used to `percent` only.
int64_t missing_to(int percent, const Gauge& disk) {
  return disk.total / 100 * (100 - percent) - disk.available;
}

}  // namespace

int64_t spare_on_node_disk(const ReclaimOptions& options, const Readings& now,
                           bool has_kept_files) {
  const Gauge& disk = now.of(Signal::kNodeDisk);
  if (disk.total == 0) return INT64_MAX;
  int64_t spare = disk.available;
  for (const Threshold& threshold : options.thresholds) {
    if (threshold.signal == Signal::kNodeDisk ||
        (threshold.signal == Signal::kImageDisk && now.one_disk))
      spare = std::min(spare, disk.available - threshold.of(disk.total));
  }
  if (has_kept_files && now.one_disk)
    spare = std::min(spare, -missing_to(options.image_high - kPercentEarlier, disk));
  return std::max<int64_t>(0, spare);
}

Reclaimer::Reclaimer(bus::Ports ports, Edges edges, Identity identity, ReclaimOptions options)
    : ports_(ports),
      edges_(std::move(edges)),
      identity_(std::move(identity)),
      options_(std::move(options)),
      conditions_(options_.thresholds, options_.hold_pressure, options_.warns_early,
                  options_.first_hold),
      images_(ports, edges_.runtime, [this] { return edges_.workers.images_in_use(); }),
      volumes_(ports, {edges_.gauges, edges_.volumes, [this] { on_volumes(); },
                       [this] { retry_volumes(); }}),
      claims_(ports,
              {edges_.gauges, edges_.volumes.find, edges_.is_confined,
               [this] { return candidates(); }, std::bind_front(&Reclaimer::stop_writer, this)},
              options_.thresholds) {}

void Reclaimer::start() {
  on_timeout();
}

void Reclaimer::on_timeout() {
  timer_ = ports_.clock.after(kCheckEvery, [this] { on_timeout(); });
  if (image_dir_.empty()) {
    edges_.runtime.image_directory(lifetime_.bind([this](Result<std::string> dir) {
      if (dir) image_dir_ = *std::move(dir);
    }));
  }
  Readings now = edges_.gauges->read(image_dir_);
  std::vector<Threshold> crossed = conditions_.update(now, ports_.clock.now());
  std::erase_if(first_use_,
                [this](const auto& e) { return !pressure().short_now.contains(e.first); });
  volumes_.check(pressure().node_disk_is_short);
  report_pressure();
  if (can_use_kept_space(crossed, now) &&
      (edges_.drop_kept_logs(!crossed.empty()) || volumes_.drop_kept_on_node_disk())) {
    timer_ = ports_.clock.after(kCheckWhileFreeing, [this] { on_timeout(); });
    return;
  }
  // Before the first list of images it isn't known what can be freed.
  if (edges_.node.images().empty()) return;
  images_.note(edges_.node.images());
  if (busy_ || waits_for_eviction()) return;
  if (crossed.empty()) return collect_images(now.of(Signal::kImageDisk));
  untried_ = std::move(crossed);
  relieve_next(now);
}

int64_t Reclaimer::spare_bytes(const std::string& directory) const {
  const VolumeDisk* kept = volumes_.disk_with_kept_files(directory);
  if (is_on_same_disk(directory, identity_.state_dir))
    return spare_on_node_disk(options_, edges_.gauges->read(image_dir_), kept != nullptr);
  return kept ? spare_on_volume_disk(kept->mount_point) : INT64_MAX;
}

Status Reclaimer::check_start(const Object& pod) const {
  const Pressure held = conditions_.pressure_only_for(pod.ns());
  if (pod.field("status.phase") != "Pending" || refusal_under(held, pod).empty())
    return claims_.check_start(pod);
  return Error(Code::kUnavailable,
               "the node has evicted a Pod of this confined namespace, which made it short of "
               "memory, disk or process IDs; new ones wait for up to a few minutes");
}

void Reclaimer::on_volumes() {
  claims_.check(volumes_.disks());
  report_pressure();
}

// A Pod without processes stays, because its replacement would only wait too.
void Reclaimer::stop_writer(const Object& pod, const std::string& why) {
  const std::string uid(pod.uid());
  if (edges_.workers.has_processes(uid))
    edges_.workers.evict(uid, {.message = why, .grace = kMinGrace, .for_node = true});
}

void Reclaimer::report_pressure() {
  edges_.node.set_pressure(volumes_.with_findings(pressure()));
}

// Otherwise a Pod that has waited long for a disk would try again only after minutes.
void Reclaimer::retry_volumes() {
  for (const Object& pod : candidates()) edges_.workers.retry_volumes(std::string(pod.uid()));
}

// Whether the next thing to remove or evict is for space on the disk with the kubelet's state.
bool Reclaimer::can_use_kept_space(const std::vector<Threshold>& crossed,
                                   const Readings& now) const {
  if (crossed.empty()) {
    const Gauge& disk = now.of(Signal::kImageDisk);
    return now.one_disk && disk.total != 0 &&
           missing_to(options_.image_high - kPercentEarlier, disk) > 0;
  }
  return now.is_of_node_disk(crossed.front().signal);
}

// ---- images ----

void Reclaimer::collect_images(const Gauge& disk) {
  if (disk.total == 0 || missing_to(options_.image_high, disk) <= 0) return;
  bus::Instant now = ports_.clock.now();
  if (collected_ && now - *collected_ < kCollectImagesEvery) return;
  collected_ = now;
  busy_ = true;
  int64_t wanted = missing_to(options_.image_low, disk);
  images_.free(wanted, options_.min_image_age,
               [this, wanted](const ImageCollector::Freed& freed) { on_collected(wanted, freed); });
}

void Reclaimer::on_collected(int64_t wanted, const ImageCollector::Freed& freed) {
  busy_ = false;
  std::string trouble = freed.trouble ? "" : freed.trouble.error().message;
  if (trouble.empty() && freed.bytes < wanted) {
    trouble = "Failed to garbage collect required amount of images. Attempted to free " +
              std::to_string(wanted) + " bytes, but only found " + std::to_string(freed.bytes) +
              " bytes eligible to free.";
    edges_.node.warn("FreeDiskSpaceFailed", trouble);
  }
  // Like Kubernetes, reports repeated failures only.
  if (!trouble.empty() && failed_before_) edges_.node.warn("ImageGCFailed", trouble);
  failed_before_ = !trouble.empty();
}

// ---- evictions ----

// One Pod at a time: the next is chosen when the last one's containers and files are gone.
bool Reclaimer::waits_for_eviction() const {
  return ports_.clock.now() < next_eviction_ &&
         (edges_.workers.has_processes(evicted_) || exists(identity_.trash_dir() + "/" + evicted_));
}

// First frees disk space that no running Pod needs; evicts only if there is none.
void Reclaimer::relieve_next(const Readings& now) {
  if (untried_.empty()) return;
  const Threshold crossed = untried_.front();
  untried_.erase(untried_.begin());
  edges_.node.warn("EvictionThresholdMet",
                   std::string("Attempting to reclaim ") + resource_of(crossed.signal));
  busy_ = true;
  bool memory_or_pids = crossed.signal == Signal::kMemory || crossed.signal == Signal::kPids;
  if (memory_or_pids) return measure(crossed, now);
  bool freed_containers = edges_.workers.drop_finished();
  bool of_images = crossed.signal == Signal::kImageDisk || crossed.signal == Signal::kImageInodes;
  bool of_inodes = crossed.signal == Signal::kImageInodes || crossed.signal == Signal::kNodeInodes;
  int64_t wanted = missing_to(options_.image_low, now.of(Signal::kImageDisk));
  if (wanted <= 0 || of_inodes) wanted = INT64_MAX;
  if (!of_images && !now.one_disk) wanted = 0;
  images_.free(wanted, options_.min_image_age,
               [this, crossed, now, freed_containers](const ImageCollector::Freed& freed) {
                 // Space becomes free some time after the removal.
                 if (freed_containers || freed.bytes > 0) {
                   busy_ = false;
                 } else {
                   measure(crossed, now);
                 }
               });
}

void Reclaimer::measure(const Threshold& crossed, const Readings& now) {
  auto on_usage = [this, crossed, now](Result<std::vector<Usage>> containers) {
    if (!containers) {
      ports_.log.warn("usage of containers: " + containers.error().message);
      busy_ = false;
      return;
    }
    PodsUse use{.containers = *std::move(containers), .one_disk = now.one_disk};
    if (crossed.signal == Signal::kMemory) return evict(crossed, now, use);
    measure_on_disk(crossed, now, std::move(use));
  };
  edges_.runtime.usage(identity_.labels(), lifetime_.bind(on_usage));
}

void Reclaimer::measure_on_disk(const Threshold& crossed, const Readings& now, PodsUse use) {
  auto result = std::make_shared<PodsUse>(std::move(use));
  std::vector<std::pair<std::string, std::string>> dirs;
  for (const Object& pod : candidates())
    dirs.emplace_back(pod.uid(), identity_.pod_dir(std::string(pod.uid())));
  ports_.workers.run(
      "measure",
      [result, dirs, pids = crossed.signal == Signal::kPids, gauges = edges_.gauges] {
        if (pids) {
          result->tasks = gauges->tasks();
          return;
        }
        for (const auto& [uid, dir] : dirs) {
          FileUse& files = result->files[uid] = gauges->files_below(dir);
          std::error_code code;
          if (std::filesystem::is_symlink(dir + "/logs", code))
            files.bytes += gauges->files_below(dir + "/logs/.").bytes;
        }
      },
      lifetime_.bind([this, crossed, now, result] { evict(crossed, now, *result); }));
}

std::vector<Object> Reclaimer::candidates() const {
  std::vector<Object> out;
  for (const Object& pod : edges_.pods()) {
    if (!read_pod(pod).finished && !pod.terminating()) out.push_back(pod);
  }
  return out;
}

void Reclaimer::evict(const Threshold& crossed, const Readings& now, PodsUse use) {
  busy_ = false;
  const std::vector<Object> pods = candidates();
  for (const Object& pod : pods) {
    if (edges_.is_confined(pod.ns())) use.confined.emplace(pod.ns());
  }
  const bool of_node_disk = now.is_of_node_disk(crossed.signal);
  use.confined_claims_fill_disk = of_node_disk && claims_.holds_node_disk();
  const auto [earlier, is_first] = first_use_.try_emplace(crossed.signal, use);
  // That measurement may show that a confined namespace's claim is the cause.
  if (is_first && of_node_disk && claims_.is_measuring()) return relieve_next(now);
  auto chosen = choose_eviction(pods, use, crossed, now.of(crossed.signal), &earlier->second);
  // A shortage that no eviction ends must not hide another one.
  if (!chosen) return relieve_next(now);
  evicted_ = chosen->pod.uid();
  const std::string ns(chosen->pod.ns());
  conditions_.note_eviction(crossed.signal, edges_.is_confined(ns) ? ns : "");
  int64_t grace = grace_for(crossed, chosen->pod);
  next_eviction_ = ports_.clock.now() + kMaxWaitForEviction +
                   std::chrono::seconds(std::min(grace, kMaxGraceToWait));
  ports_.log.warn("evicting the pod " + chosen->pod.key().str() + ": " + chosen->message);
  edges_.workers.evict(evicted_, {.message = chosen->message, .grace = grace, .for_node = true});
}

// Returns the seconds that the Pod has to end.
int64_t Reclaimer::grace_for(const Threshold& crossed, const Object& pod) const {
  if (!crossed.grace) return kMinGrace;
  int64_t own = read_pod(pod).grace_seconds;
  return std::max(options_.max_pod_grace < 0 ? own : std::min(own, options_.max_pod_grace),
                  kMinGrace);
}

}  // namespace kubus::kubelet
