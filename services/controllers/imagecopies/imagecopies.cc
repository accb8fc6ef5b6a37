// Names the nodes that must keep each pushed image, and drops the holders that have left the
// cluster. The nodes copy the images themselves. Loop thread only.
#include <boost/json.hpp>

#include "bus/kit/reconciler.h"
#include "services/common/kinds/images/pushed.h"
#include "services/common/kinds/images/servers.h"
#include "services/controllers/controller.h"

namespace kubus::controllers::imagecopies {

class ImageCopies : public Controller {
 public:
  explicit ImageCopies(Shared& shared)
      : images_(shared.informers.of("kubus.io", "pushedimages")),
        nodes_(shared.informers.of("", "nodes")),
        reconciler_(shared.ports, shared.client, {.name = "imagecopies"}, {&images_, &nodes_},
                    [this](kit::Pass& pass) { reconcile(pass); }) {
    images_.on_change([this](const kit::Informer::Change& c) {
      if (c.now) reconciler_.add(key_of(c.now), revision_of(c));
    });
    nodes_.on_change([this](const kit::Informer::Change& c) {
      if (c.before && c.now && pushed::rank_of(c.before) == pushed::rank_of(c.now)) return;
      keepers_.reset();
      for (const auto& [key, image] : images_.all())
        reconciler_.add(key_of(image), revision_of(c), reconciler_.gather_time());
    });
  }
  void set_fence(std::optional<kit::Fence> fence) override {
    reconciler_.set_fence(std::move(fence));
  }

 private:
  const std::vector<std::string>& keepers() {
    if (keepers_) return *keepers_;
    std::vector<Object> nodes;
    for (const auto& [key, node] : nodes_.all()) nodes.push_back(node);
    keepers_.emplace();
    for (const pushed::Server& server : pushed::servers_of(std::move(nodes))) {
      if (keepers_->size() < pushed::kCopies) keepers_->push_back(server.node);
    }
    return *keepers_;
  }

  void reconcile(kit::Pass& pass) {
    namespace json = boost::json;
    Object object = find(images_, pass.key());
    if (!object) return;
    pushed::Image image = pushed::Image::of(object);
    json::array holders;
    for (const auto& [node, address] : image.holders) {
      if (nodes_.find("", node))
        holders.push_back(json::object{{"node", node}, {"address", address}});
    }
    bool drops = holders.size() != image.holders.size();
    if (!drops && image.keepers == keepers()) return;
    json::object status{{"keepers", json::array(keepers().begin(), keepers().end())}};
    if (drops) status["holders"] = std::move(holders);
    pass.merge_patch(object.key(), json::serialize(json::object{{"status", std::move(status)}}),
                     "status", object.uid(), drops ? object.revision() : Revision());
  }

  kit::Informer &images_, &nodes_;
  kit::Reconciler reconciler_;
  std::optional<std::vector<std::string>> keepers_;  // until the nodes change
};

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<ImageCopies>(shared);
}

}  // namespace kubus::controllers::imagecopies
