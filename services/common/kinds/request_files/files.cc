#include "services/common/kinds/request_files/files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <set>
#include <utility>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"

namespace kubus::requests {
namespace {

namespace fs = std::filesystem;

constexpr std::array<std::string_view, 5> kSeriesNames = {"lines", "intervals", "minutes",
                                                          "call-intervals", "call-minutes"};
constexpr uint64_t kFileBytes = 1 << 20, kBlockBytes = 4 << 10, kPresentBytes = 16 << 20;
constexpr int64_t kHourUs = 3600 * kSecondUs, kIntervalsFileUs = 300 * kSecondUs;

bool has_intervals(Series series) {
  return series == Series::kIntervals || series == Series::kCallIntervals;
}

std::string namespace_folder(const std::string& dir, const std::string& ns) {
  return fmt::format("{}/{}", dir, ns.empty() ? "_" : ns);
}

std::vector<fs::path> entries_in(const fs::path& dir) {
  std::vector<fs::path> out;
  std::error_code code;
  for (fs::directory_iterator at(dir, code), end; !code && at != end; at.increment(code))
    out.push_back(at->path());
  return out;
}

std::vector<KeptFile> files_in(const fs::path& folder) {
  std::vector<KeptFile> out;
  for (const fs::path& path : entries_in(folder)) {
    std::string name = path.filename();
    std::vector<std::string_view> parts = split_text(name, '.');
    auto series = std::ranges::find(kSeriesNames, parts[0]) - kSeriesNames.begin();
    struct stat info {};
    if (parts.size() != 3 || series == std::ssize(kSeriesNames) ||
        ::lstat(path.c_str(), &info) != 0)
      continue;
    out.push_back({path, static_cast<Series>(series), leading_integer<int64_t>(parts[1]),
                   info.st_mtim.tv_sec, leading_integer<uint64_t>(parts[2]),
                   (static_cast<uint64_t>(info.st_size) / kBlockBytes + 1) * kBlockBytes});
  }
  std::ranges::sort(out, {}, &KeptFile::start_us);
  return out;
}

// A folder goes with its last file.
bool remove_file(const fs::path& path) {
  if (::unlink(path.c_str()) != 0 && errno != ENOENT) return false;
  if (::rmdir(path.parent_path().c_str()) == 0) ::rmdir(path.parent_path().parent_path().c_str());
  return true;
}

}  // namespace

// A file is continued only by the Appender that began it, and not after a failure. So a part of an
// entry can only be at its end.
Status Appender::append(const Entries& entries) {
  if (int64_t hour = entries.start_us / kHourUs; hour > hour_) {
    hour_ = hour;
    current_.clear();
  }
  Current& file = current_[{entries.route, entries.series}];
  int64_t span = has_intervals(entries.series) ? kIntervalsFileUs : kHourUs;
  if (file.start_us / span != entries.start_us / span || file.revision != entries.revision ||
      (file.bytes >= kFileBytes && !has_intervals(entries.series)))
    file = {entries.start_us, entries.revision};
  std::string folder = fmt::format("{}/{}", namespace_folder(dir_, entries.route.ns),
                                   kept::purge_key(entries.route.ns, entries.route.owner()));
  std::string path =
      fmt::format("{}/{}.{}.{}", folder, kSeriesNames[static_cast<size_t>(entries.series)],
                  file.start_us, file.revision);
  auto open = [&] {
    return ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, kSecretMode);
  };
  int fd = open();
  if (fd < 0 && make_directories(folder, 0700)) fd = open();
  Status out = fd >= 0 && write_all(fd, entries.bytes)
                   ? Status()
                   : errno_error("can't keep requests in " + dir_);
  if (fd >= 0) ::close(fd);
  file.bytes += entries.bytes.size();
  if (!out) file = {};
  since_trim_ += entries.bytes.size();
  if (since_trim_ > kPresentBytes) {
    since_trim_ = 0;
    trim_files(dir_, 0, 0, room_within(max_bytes_, 0));
  }
  return out;
}

std::vector<std::vector<KeptFile>> files_by_route(const std::string& dir, const std::string& ns,
                                                  const std::string& owner) {
  std::vector<std::vector<KeptFile>> out;
  // The caller's namespace is compared with folders, and never becomes a part of a path.
  for (const fs::path& space : entries_in(dir)) {
    bool everywhere = ns.empty() && owner.empty();
    if (!everywhere && space.filename() != (ns.empty() ? "_" : ns)) continue;
    for (const fs::path& folder :
         owner.empty() ? entries_in(space) : std::vector{space / kept::purge_key(ns, owner)})
      out.push_back(files_in(folder));
  }
  return out;
}

Sizes room_within(uint64_t limit, uint64_t of_pods) {
  uint64_t quarter = limit / 4, left = limit - std::min(limit, of_pods + quarter);
  return {quarter, std::max(std::min(quarter, left), kPresentBytes)};
}

Sizes trim_files(const std::string& dir, int64_t now_seconds, int64_t keep_seconds, Sizes room) {
  // A file's depth is its size and that of its route's newer files. The deepest go first.
  std::multimap<uint64_t, KeptFile, std::greater<>> by_depth;
  Sizes used;
  auto part = [](Sizes& sizes, const KeptFile& file) -> uint64_t& {
    return file.series == Series::kLines ? sizes.lines : sizes.figures;
  };
  for (std::vector<KeptFile>& files : files_by_route(dir, "", "")) {
    Sizes depth;
    std::ranges::reverse(files);
    uint64_t folders = 2 * kBlockBytes;  // of the route and its namespace; the newest file has them
    for (KeptFile& file : files) {
      int64_t keep =
          has_intervals(file.series) ? kRecentSeconds : std::max(keep_seconds, kRecentSeconds);
      if (file.written < now_seconds - keep && remove_file(file.path)) continue;
      file.bytes += std::exchange(folders, 0);
      part(used, file) += file.bytes;
      by_depth.emplace(part(depth, file) += file.bytes, file);
    }
  }
  for (const auto& [depth, file] : by_depth) {
    if (part(used, file) > part(room, file) && remove_file(file.path))
      part(used, file) -= file.bytes;
  }
  return used;
}

Status purge_files(const std::string& dir, const kept::Purges& purges) {
  const std::string record = dir + "/.purged";
  std::vector<std::string> lines = read_lines(record);
  std::set<std::string> done(lines.begin(), lines.end());
  kept::Purges due;
  std::string all;
  for (const auto& [key, revision] : purges) {
    std::string line = fmt::format("{} {}", key, revision);
    if (!done.contains(line)) due[key] = revision;
    all.append(line).append("\n");
  }
  if (due.empty() || !exists(dir)) return {};
  for (const fs::path& space : entries_in(dir)) {
    for (const fs::path& folder : entries_in(space)) {
      uint64_t revision =
          std::max(due[kept::purge_key(space.filename().native(), "")], due[folder.filename()]);
      if (revision == 0) continue;
      for (const KeptFile& file : files_in(folder)) {
        if (file.revision <= revision && !remove_file(file.path))
          return errno_error("can't purge kept requests");
      }
    }
  }
  return write_atomically(record, all);
}

}  // namespace kubus::requests
