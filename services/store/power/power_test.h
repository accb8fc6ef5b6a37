// What the power tests share.
#pragma once

#include <stdlib.h>

#include <deque>
#include <filesystem>
#include <string>

#include "bus/ports/ports.h"

namespace kubus::store::power {

// A directory in memory if there is such a place: a test lays thousands of disks.
class Folder {
 public:
  Folder() {
    namespace fs = std::filesystem;
    fs::path base = fs::is_directory("/dev/shm") ? fs::path("/dev/shm") : fs::temp_directory_path();
    std::string pattern = base / "kubus-power-XXXXXX";
    path_ = ::mkdtemp(pattern.data());
  }
  ~Folder() { std::filesystem::remove_all(path_); }
  Folder(const Folder&) = delete;
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

class QueuedWorkers : public bus::Workers {
 public:
  void run(std::string_view, std::function<void()> job, std::function<void()> done) override {
    jobs_.emplace_back(std::move(job), std::move(done));
  }
  void run_all() {
    while (!jobs_.empty()) {
      auto [job, done] = std::move(jobs_.front());
      jobs_.pop_front();
      job();
      done();
    }
  }

 private:
  std::deque<std::pair<std::function<void()>, std::function<void()>>> jobs_;
};

}  // namespace kubus::store::power
