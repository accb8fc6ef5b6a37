// The image volumes of PodSupply. containerd 1 can't mount images into containers, so a volume is a
// copy of the image's files: it doesn't depend on the image any more, and survives a reboot.
#include <filesystem>

#include "agents/kubelet/volumes/volumes.h"
#include "agents/kubelet/workers/pod_supply.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/image/extract.h"

namespace kubus::kubelet {
namespace {

// Returns the first image volume that isn't in `dir` yet; null: there is none.
const core::v1::Volume* missing_image_volume(const Object& pod, const std::string& dir) {
  const auto* volumes = pod.as<core::v1::Pod>()->spec()->volumes();
  if (!volumes) return nullptr;
  std::error_code code;
  for (const auto* v : *volumes) {
    if (v->image() && !std::filesystem::exists(volume_directory(dir, *v), code)) return v;
  }
  return nullptr;
}

}  // namespace

std::vector<std::string> names_of(const Image& image) {
  std::vector<std::string> out = image.tags;
  out.insert(out.begin(), image.id);
  return out;
}

void PodSupply::unpack_images(const Object& pod, Supplies supplies,
                              std::function<void(Supplies)> done) {
  std::string dir = identity_.volumes_dir(std::string(pod.uid()));
  const core::v1::Volume* volume = missing_image_volume(pod, dir);
  if (!volume) return done(std::move(supplies));
  std::string name = string_of(volume->name());
  auto fail = [name, done](const Error& error, const char* reason) {
    done({.mounted = Error(error.code, "volume \"" + name + "\": " + error.message),
          .reason = reason});
  };
  auto unpacked = [this, pod, supplies, done, fail](const Status& status) {
    status ? unpack_images(pod, supplies, done) : fail(status.error(), supplies.reason);
  };
  find_image(
      pod, string_of(volume->image()->reference()), string_of(volume->image()->pull_policy()),
      [this, path = volume_directory(dir, *volume), fail, unpacked](const Result<Image>& image) {
        image ? unpack(*image, path, unpacked) : fail(image.error(), "ErrImagePull");
      });
}

void PodSupply::find_image(const Object& pod, const std::string& image, const std::string& policy,
                           std::function<void(Result<Image>)> done) {
  find_present(pod, image, policy, [this, pod, image, policy, done](const Result<Present>& found) {
    if (!found) return done(found.error());
    if (found->image) return done(*found->image);
    if (policy != "Never") return pull(pod, "", image, done);
    find_import(image, [this, pod, image, error = never_pulled(image, *found), done](
                           bool imported) { imported ? pull(pod, "", image, done) : done(error); });
  });
}

void PodSupply::unpack(const Image& image, const std::string& dir,
                       std::function<void(Status)> done) {
  auto result = std::make_shared<Status>();
  ports_.workers.run(
      "image-volumes",
      [result, socket = identity_.runtime_socket, names = names_of(image), dir] {
        *result = agents::extract_image(socket, names, dir);
      },
      lifetime_.bind([result, done = std::move(done)] { done(*result); }));
}

}  // namespace kubus::kubelet
