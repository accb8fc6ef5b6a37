#include "agents/kubelet/reclaim/volume_watch.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>

#include "bus/ports/lanes.h"
#include "services/common/host/node/disk_limits.h"
#include "services/common/kinds/nodes/conditions.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

// A gauge that can't be read counts as empty: some file systems have no limit of inodes.
int64_t percent_free(const Gauge& gauge) {
  if (gauge.total == 0) return 100;
  return static_cast<int64_t>(100.0L * gauge.available / gauge.total);
}

int64_t percent_free(const VolumeDisk& disk) {
  return std::min(percent_free(disk.bytes), percent_free(disk.inodes));
}

// These two are the levels that a node's own disk of that size has.
bool is_nearly_full(const VolumeDisk& disk) {
  return percent_free(disk) < 2 * agents::eviction_percent(disk.bytes.total);
}

int min_percent_for_kept(const Gauge& bytes) {
  return 3 * agents::eviction_percent(bytes.total) + 2;
}

bool needs_kept_space(const VolumeDisk& disk) {
  return percent_free(disk) < min_percent_for_kept(disk.bytes);
}

void add_deletable(const VolumeDisk& disk, std::set<std::string>* names) {
  for (const VolumeDirectory& volume : disk.volumes) {
    if (volume.deletable) names->insert(volume.name);
  }
}

std::string disk_space_text(int64_t bytes) {
  double mib = static_cast<double>(bytes) / (1 << 20);
  return mib < 1024 ? fmt::format("{:.0f} MiB", mib) : fmt::format("{:.1f} GiB", mib / 1024);
}

// Names the volumes with at least a tenth of what is used. The first is the one that exceeds its
// size most: a large database that keeps to its claim is less likely to be the cause.
std::string describe_largest(const VolumeDisk& disk, const std::vector<FileUse>& uses,
                             const VolumeWatch::Volumes& volumes) {
  const bool of_inodes = percent_free(disk.inodes) < percent_free(disk.bytes);
  const Gauge& gauge = of_inodes ? disk.inodes : disk.bytes;
  std::multimap<int64_t, std::string, std::greater<>> by_excess;
  for (size_t i = 0; i < uses.size(); ++i) {
    int64_t used = of_inodes ? uses[i].inodes : uses[i].bytes;
    if (used < (gauge.total - gauge.available) / 10) continue;
    Object volume = volumes.find(disk.volumes[i].name);
    std::string claim = volume ? storage::claim_key_of(volume) : "";
    std::string text =
        claim.empty() ? "the directory " + disk.volumes[i].path : nodes::kClaimNamed + claim;
    text += of_inodes ? fmt::format(" has {} files", used) : " has " + disk_space_text(used);
    int64_t size = volume && !of_inodes ? storage::capacity_of(volume).units() : 0;
    if (size > 0 && used > size) text += " instead of " + disk_space_text(size);
    by_excess.emplace(used - size, std::move(text));
  }
  std::string out;
  for (const auto& [excess, text] : by_excess) out += (out.empty() ? "" : ", ") + text;
  return out;
}

}  // namespace

bool is_on_same_disk(const std::string& path, const std::string& other) {
  struct stat first {
  }, second{};
  return ::stat(path.c_str(), &first) == 0 && ::stat(other.c_str(), &second) == 0 &&
         first.st_dev == second.st_dev;
}

int64_t spare_on_volume_disk(const std::string& mount_point) {
  Gauge bytes, inodes;
  read_disk(mount_point, &bytes, &inodes);
  return std::max<int64_t>(0, bytes.available - bytes.total / 100 * min_percent_for_kept(bytes));
}

void VolumeWatch::check(bool node_disk_is_short) {
  node_disk_is_short_ = node_disk_is_short;
  if (std::exchange(surveying_, true)) return;
  auto disks = std::make_shared<VolumeDisks>();
  ports_.workers.run(
      bus::hanging_lane("survey of disks"),
      [disks, gauges = edges_.gauges] { *disks = gauges->volume_disks(); },
      lifetime_.bind([this, disks, was_freeing = edges_.volumes.drop_kept({})] {
        on_survey(std::move(*disks), was_freeing);
      }));
}

// `was_freeing`: the numbers may lack the space that a deletion has freed.
void VolumeWatch::on_survey(VolumeDisks disks, bool was_freeing) {
  constexpr std::chrono::seconds kSurveyWhileFreeing{1};
  surveying_ = false;
  if (!std::ranges::includes(disks.missing, disks_.missing)) edges_.on_disk_back();
  disks_ = std::move(disks);
  std::ranges::stable_sort(disks_.mounted, {},
                           [](const VolumeDisk& disk) { return percent_free(disk); });
  std::set<std::string> names;
  for (const VolumeDisk& disk : disks_.mounted) {
    if (!disk.is_node_disk && needs_kept_space(disk)) add_deletable(disk, &names);
  }
  if (!names.empty() && (was_freeing || edges_.volumes.drop_kept(names)))
    timer_ = ports_.clock.after(kSurveyWhileFreeing, [this] { check(node_disk_is_short_); });
  if (const VolumeDisk* disk = reported_disk()) measure(*disk);
  edges_.on_news();
}

bool VolumeWatch::drop_kept_on_node_disk() const {
  std::set<std::string> names;
  for (const VolumeDisk& disk : disks_.mounted) {
    if (disk.is_node_disk) add_deletable(disk, &names);
  }
  return edges_.volumes.drop_kept(names);
}

const VolumeDisk* VolumeWatch::disk_with_kept_files(const std::string& directory) const {
  auto gives_way = [this](const VolumeDirectory& one) {
    const Object volume = one.deletable ? edges_.volumes.find(one.name) : Object();
    return volume && storage::is_kept(volume);
  };
  auto found = std::ranges::find_if(disks_.mounted, [&](const VolumeDisk& disk) {
    return std::ranges::any_of(disk.volumes, gives_way) &&
           is_on_same_disk(disk.mount_point, directory);
  });
  return found == disks_.mounted.end() ? nullptr : &*found;
}

const VolumeDisk* VolumeWatch::reported_disk() const {
  auto found = std::ranges::find_if(disks_.mounted, [this](const VolumeDisk& disk) {
    return node_disk_is_short_ ? disk.is_node_disk : !disk.is_node_disk && is_nearly_full(disk);
  });
  return found == disks_.mounted.end() ? nullptr : &*found;
}

// It visits each file, so it is repeated only after some time or a clear change.
void VolumeWatch::measure(const VolumeDisk& disk) {
  constexpr std::chrono::minutes kMeasureEvery{5};
  bool is_current = measured_.mount_point == disk.mount_point &&
                    std::abs(measured_.percent_free - percent_free(disk)) < 2 &&
                    ports_.clock.now() - measured_.at < kMeasureEvery;
  if (is_current || std::exchange(measuring_, true)) return;
  auto uses = std::make_shared<std::vector<FileUse>>();
  ports_.workers.run(
      bus::hanging_lane("sizes of volumes"),
      [uses, disk, gauges = edges_.gauges] {
        for (const VolumeDirectory& volume : disk.volumes)
          uses->push_back(gauges->files_below(volume.path));
      },
      lifetime_.bind([this, uses, disk] {
        measuring_ = false;
        measured_ = {disk.mount_point, percent_free(disk), ports_.clock.now(),
                     describe_largest(disk, *uses, edges_.volumes)};
        edges_.on_news();
      }));
}

Pressure VolumeWatch::with_findings(Pressure pressure) const {
  for (const VolumeDisk& disk : disks_.mounted) {
    if (!disk.is_node_disk && is_nearly_full(disk))
      pressure.full_volume_disks.push_back(disk.mount_point);
  }
  const VolumeDisk* disk = reported_disk();
  // The condition is about the images' disk then.
  bool hidden = !node_disk_is_short_ && !(pressure.disk.empty() && pressure.disk_soon.empty());
  if (disk && !hidden && disk->mount_point == measured_.mount_point)
    pressure.largest_volumes = measured_.text;
  return pressure;
}

}  // namespace kubus::kubelet
