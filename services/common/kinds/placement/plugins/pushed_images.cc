// A Pod with a pushed image needs a node whose image server can fetch it. Another node's runtime
// would look the reserved host up in DNS.
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/lookup.h"
#include "services/common/kinds/images/pushed.h"
#include "services/common/kinds/placement/plugins/plugin.h"

namespace kubus::scheduler {
namespace {

struct UsesPushedImage {
  bool uses = true;
};

class PushedImages final : public PluginWith<UsesPushedImage> {
 public:
  PushedImages() : PluginWith({.name = "PushedImages", .retry_on = kNodeAdded | kSchedulable}) {}

  bool read(const Object& pod, Names&, UsesPushedImage*) const override {
    const auto* spec = pod.as<core::v1::Pod>()->spec();
    auto runs = [](const auto* container) { return pushed::has_host(text_of(container->image())); };
    auto mounts = [](const auto* volume) {
      return volume->image() && pushed::has_host(text_of(volume->image()->reference()));
    };
    return spec && (has_any(spec->containers(), runs) || has_any(spec->init_containers(), runs) ||
                    has_any(spec->volumes(), mounts));
  }
  bool filters(const Demand& demand) const override { return part(demand) != nullptr; }
  bool fits(const Demand& demand, NodeRef node) const override {
    return !filters(demand) || !node.facts().lacks_pushed_images;
  }
  void explain(const Demand&, NodeRef, Reasons* out) const override {
    out->push_back("node(s) couldn't run pushed images (an earlier release or another runtime)");
  }
};

}  // namespace

std::unique_ptr<Plugin> pushed_images() {
  return std::make_unique<PushedImages>();
}

}  // namespace kubus::scheduler
