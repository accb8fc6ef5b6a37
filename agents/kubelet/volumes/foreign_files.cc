#include "agents/kubelet/volumes/foreign_files.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sys/statvfs.h>
#include <algorithm>
#include <atomic>
#include <utility>

#include "bus/ports/lanes.h"

namespace kubus::kubelet {

// Shared with the job's thread. That looks at each path first, which shows the one that hangs.
struct ForeignFiles::Progress {
  std::vector<std::string> paths;
  std::atomic<size_t> looking_at = SIZE_MAX;
  Status result;

  // "": the job itself hangs, or an earlier one of the Pod.
  std::string hanging_path() const {
    size_t index = looking_at;
    return index < paths.size() ? paths[index] : "";
  }

  Error timeout() const {
    std::string path = hanging_path();
    if (path.empty()) path = fmt::format("{}", fmt::join(paths, " or "));
    return {Code::kTimeout,
            fmt::format("the file system of {} doesn't answer; check its server or disk", path)};
  }
};

void ForeignFiles::run(const std::string& uid, std::vector<std::string> paths,
                       std::function<Status()> job, std::function<void(Status)> done) {
  constexpr std::chrono::seconds kPatience{10};
  if (paths.empty()) return done(job());
  // Pods come and go, and each would leave a thread behind.
  for (auto& [number, call] : calls_) {
    if (call.done) continue;
    if (call.uid != uid && std::ranges::count(paths, call.progress->hanging_path()) == 0) continue;
    call.refused.insert(uid);
    return done(call.progress->timeout());
  }
  auto progress = std::make_shared<Progress>();
  progress->paths = std::move(paths);
  uint64_t number = ++numbers_;
  Call& call = calls_[number] = {uid, progress, std::move(done)};
  call.patience = ports_.clock.after(kPatience, [&call] {
    call.refused.insert(call.uid);
    std::exchange(call.done, nullptr)(call.progress->timeout());
  });
  ports_.workers.run(
      bus::hanging_lane(uid),
      [progress, job = std::move(job)] {
        for (size_t i = 0; i < progress->paths.size(); ++i) {
          progress->looking_at = i;
          struct statvfs disk {};  // unlike a file's attributes, no cache has this
          (void)::statvfs(progress->paths[i].c_str(), &disk);
        }
        progress->looking_at = SIZE_MAX;
        progress->result = job();
      },
      lifetime_.bind([this, number] { on_end(number); }));
}

void ForeignFiles::on_end(uint64_t number) {
  Call call = std::move(calls_.extract(number).mapped());
  call.patience.reset();
  if (call.done) call.done(call.progress->result);
  on_end_(call.uid, false);
  for (const std::string& uid : call.refused) on_end_(uid, true);
}

}  // namespace kubus::kubelet
