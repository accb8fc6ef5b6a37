#include "agents/kubelet/storage/standbys/standby_images.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "agents/kubelet/pods/images.h"
#include "bus/kit/background.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/storage/standbys.h"

namespace kubus::kubelet {
namespace {

// Returns a Pod without a uid that has the same rights to images as the standby's Pods.
Result<Object> pod_for_pulls(std::string_view ns, const std::vector<std::string>& secrets) {
  boost::json::object pod;
  make_object(pod, "metadata")["namespace"] = ns;
  make_object(pod, "spec")["restartPolicy"] = "Never";  // an empty spec would be left out
  boost::json::array& names = make_array(make_object(pod, "spec"), "imagePullSecrets");
  for (const std::string& name : secrets) names.push_back(boost::json::object{{"name", name}});
  const schema::KindInfo& kind = schema::builtin_kind("", "pods");
  auto bytes = codec::from_value(kind, pod, nullptr);
  if (!bytes) return bytes.error();
  return Object::trusted(kind, Payload(*std::move(bytes)));
}

}  // namespace

StandbyImages::StandbyImages(bus::Ports ports, const kit::Informer& standbys, PodWorkers& workers,
                             const std::string& state_dir, std::function<bool()> is_disk_short)
    : ports_(ports),
      standbys_(standbys),
      workers_(workers),
      file_(state_dir + "/standby-images"),
      is_disk_short_(std::move(is_disk_short)) {
  for (const std::string& name : read_lines(file_)) kept_.insert(name);
  workers_.keep_images(kept_);
  poll();
}

std::string StandbyImages::obstacle(const std::string& uid) const {
  for (const auto& [key, entry] : entries_) {
    if (key.first == uid && !entry.obstacle.empty()) return entry.obstacle;
  }
  return "";
}

void StandbyImages::poll() {
  constexpr std::chrono::seconds kPollEvery{2};
  timer_ = ports_.clock.after(kPollEvery, [this] { poll(); });
  if (!standbys_.synced()) return;
  std::map<Key, Object> wanted;
  std::set<std::string> names;
  for (const auto& [name, object] : standbys_.all()) {
    const standbys::Standby standby(object);
    for (const std::string& image : standby.images) {
      wanted.emplace(Key(object.uid(), image), object);
      names.insert({image, full_name(image)});
    }
  }
  std::erase_if(entries_, [&](const auto& one) { return !wanted.contains(one.first); });
  for (const auto& [key, entry] : entries_) names.insert(entry.id);
  if (std::exchange(kept_, names) != names) {
    workers_.keep_images(kept_);
    kit::run_in_background(ports_, "standby-images", [file = file_, names] {
      return write_file(file, fmt::format("{}", fmt::join(names, "\n")), kSecretMode);
    });
  }
  for (const auto& [key, object] : wanted) {
    const Entry& entry = entries_[key];
    if (!entry.is_busy && entry.due <= ports_.clock.now()) check(key, object);
  }
}

void StandbyImages::check(const Key& key, const Object& standby) {
  const standbys::Standby spec(standby);
  const auto pod = pod_for_pulls(standby.ns(), spec.pull_secrets);
  if (!pod) return finish(key, pod.error());
  const char* policy = "IfNotPresent";
  if (std::ranges::count(spec.never_pulled, key.second) > 0) policy = "Never";
  entries_.at(key).is_busy = true;
  auto on_found = [this, key, pod = *pod, policy](const Result<PodSupply::Present>& found) {
    if (!found) return finish(key, found.error());
    if (const auto& image = found->image) return finish(key, *image);
    // A pull must not evict the node's own Pods.
    if (is_disk_short_()) return finish(key, Error(Code::kUnavailable, "the disk is nearly full"));
    if (Entry& entry = entries_[key]; entry.failures == 0)
      entry.obstacle = fmt::format("the standby is still fetching image \"{}\"", key.second);
    workers_.supply().find_image(
        pod, key.second, policy,
        lifetime_.bind([this, key](const Result<Image>& image) { finish(key, image); }));
  };
  workers_.supply().find_present(*pod, key.second, policy, lifetime_.bind(on_found));
}

// A present image is checked again, because it can be removed and a pushed tag can move.
void StandbyImages::finish(const Key& key, const Result<Image>& image) {
  constexpr std::chrono::seconds kCheckEvery{60}, kFirstRetry{2}, kMaxRetry{300};
  Entry& entry = entries_[key];
  if (image) {
    entry = {.id = image->id, .obstacle = "", .due = ports_.clock.now() + kCheckEvery};
    return;
  }
  entry.is_busy = false;
  entry.due = ports_.clock.now() + backoff_delay(kFirstRetry, kMaxRetry, entry.failures);
  // The runtime's words can differ each time, and each new text is a write to the store.
  if (entry.failures++ > 0) return;
  constexpr size_t kMaxObstacleBytes = 900;
  entry.obstacle = clipped_to_bytes(printable(fmt::format("the standby lacks image \"{}\": {}",
                                                          key.second, image.error().message)),
                                    kMaxObstacleBytes);
}

}  // namespace kubus::kubelet
