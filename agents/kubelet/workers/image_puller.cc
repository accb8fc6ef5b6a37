#include "agents/kubelet/workers/image_puller.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

namespace kubus::kubelet {
namespace {

constexpr std::chrono::seconds kCheckPullsEvery{1};

}  // namespace

void ImagePuller::pull(Request request) {
  auto pull = pulls_.insert(pulls_.end(), Pull{std::move(request)});
  if (!timer_) timer_ = clock_.after(kCheckPullsEvery, [this] { check(); });
  if (directory_) return attempt(pull);
  runtime_.image_directory(lifetime_.bind([this, pull](Result<std::string> path) {
    if (path)
      directory_ =
          std::filesystem::path(*path).parent_path() / "io.containerd.content.v1.content/ingest";
    attempt(pull);
  }));
}

void ImagePuller::attempt(Pulls::iterator pull) {
  read_downloads();
  pull->at_start = downloads_;
  pull->started = clock_.now();
  pull->cancel = runtime_.pull_image(pull->request.image, pull->request.credentials[pull->tried],
                                     lifetime_.bind([this, pull](Result<std::string> result) {
                                       on_pulled(pull, std::move(result));
                                     }));
}

void ImagePuller::on_pulled(Pulls::iterator pull, Result<std::string> result) {
  if (!result && pull->cancelled) result = *pull->cancelled;
  if (!result && !pull->cancelled && pull->tried + 1 < pull->request.credentials.size()) {
    ++pull->tried;
    return attempt(pull);
  }
  Pull ended = std::move(*pull);
  pulls_.erase(pull);
  if (pulls_.empty()) timer_.reset();
  ended.request.done(std::move(result), ended.request.credentials[ended.tried]);
}

void ImagePuller::read_downloads() {
  if (!directory_) return;
  Downloads now;
  std::error_code code, gone;
  for (std::filesystem::directory_iterator at(*directory_, code), end; !code && at != end;
       at.increment(code))
    now[at->path().filename()] = std::filesystem::file_size(at->path() / "data", gone);
  if (now != downloads_) downloads_changed_ = clock_.now();
  downloads_ = std::move(now);
}

// Unpacking can take long too, but leaves no download open.
bool ImagePuller::has_stalled(const Pull& pull) const {
  return clock_.now() - std::max(downloads_changed_, pull.started) >= kMaxPullSilence &&
         !std::ranges::includes(pull.at_start, downloads_);
}

void ImagePuller::check() {
  timer_ = clock_.after(kCheckPullsEvery, [this] { check(); });
  read_downloads();
  for (Pull& pull : pulls_) {
    if (pull.cancelled || !pull.cancel) continue;
    if (!pull.request.needed()) {
      pull.cancelled = Error(Code::kUnavailable, "the Pod no longer needs it");
    } else if (has_stalled(pull)) {
      pull.cancelled = Error(Code::kTimeout, fmt::format("the registry sent no data for {} minutes",
                                                         kMaxPullSilence.count()));
    }
    if (pull.cancelled) pull.cancel();
  }
}

}  // namespace kubus::kubelet
