#include "agents/kubelet/workers/import_source.h"

#include <filesystem>
#include <utility>

#include "services/common/host/image/hosts_file.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

// containerd reads these files at each pull.
void set_imported_host(bus::Log& log, const std::string& registries_dir, const std::string& host) {
  std::error_code code;
  for (const auto& registry : std::filesystem::directory_iterator(registries_dir, code)) {
    std::string file = registry.path() / "hosts.toml", before = read_or_empty(file);
    auto after = agents::with_imported_host(before, host);
    if (Status s = after && after != before ? write_atomically(file, *after) : Status(); !s)
      log.warn("imported images: " + s.error().message);
  }
}

}  // namespace

ImportSource::ImportSource(bus::Log& log, const ImageOptions& options)
    : log_(log), registries_dir_(options.registries_dir), host_file_(options.imported_host_file) {
  if (is_used()) set_imported_host(log_, registries_dir_, "");
}

bool ImportSource::is_known() const {
  return exists(host_file_);
}

std::shared_ptr<void> ImportSource::offer() {
  set_imported_host(log_, registries_dir_, read_or_empty(host_file_));
  std::shared_ptr<void> out = offered_.lock();
  if (out) return out;
  ++state_->switches;
  out.reset(&log_, [dir = registries_dir_, state = state_](bus::Log* log) {
    set_imported_host(*log, dir, "");
    ++state->switches;
    for (const auto& then : std::exchange(state->waiting, {})) then();
  });
  offered_ = out;
  return out;
}

void ImportSource::when_hidden(std::function<void()> then) {
  if (offered_.expired()) return then();
  state_->waiting.push_back(std::move(then));
}

}  // namespace kubus::kubelet
