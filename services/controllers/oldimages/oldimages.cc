// Deletes the pushed images that nothing has needed for the waiting time. docs/reference/images.md
// has the rules. Loop thread only.
#include <algorithm>
#include <boost/json/serialize.hpp>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "bus/kit/reconciler.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/images/uses.h"
#include "services/controllers/controller.h"

namespace kubus::controllers::oldimages {
namespace {

// In unix seconds. It is stored, so that a new leader doesn't start the waiting time again.
constexpr const char* kUnusedSince = "kubus.io/unused-since";
// A release follows its push, and needs no annotation for the time between them.
constexpr int64_t kFreshSeconds = 3600;
// CronJobs and Pods have no revisions that would name their earlier images.
constexpr size_t kNewestKept = 5;

constexpr std::pair<const char*, const char*> kImageUsers[] = {{"", "pods"},
                                                               {"", "podtemplates"},
                                                               {"", "replicationcontrollers"},
                                                               {"apps", "deployments"},
                                                               {"apps", "replicasets"},
                                                               {"apps", "statefulsets"},
                                                               {"apps", "daemonsets"},
                                                               {"apps", "controllerrevisions"},
                                                               {"batch", "jobs"},
                                                               {"batch", "cronjobs"}};

std::vector<Object> cached_in(const kit::Informer& informer, const std::string& ns) {
  std::vector<Object> out;
  for (auto at = informer.all().lower_bound(std::pair(ns, std::string()));
       at != informer.all().end() && at->first.first == ns; ++at)
    out.push_back(at->second);
  return out;
}

class ImageExpiry : public Controller {
 public:
  explicit ImageExpiry(Shared& shared)
      : clock_(shared.ports.clock),
        // An undo that brings a claim's files back needs the program too.
        waiting_seconds_(std::max(pushed::kWaitingTime, shared.settings.keep_volumes).count()),
        images_(shared.informers.of("kubus.io", "pushedimages")),
        guards_(shared.informers.of("kubus.io", "guards")),
        reconciler_(shared.ports, shared.client, {.name = "oldimages"}, {&images_, &guards_},
                    [this](kit::Pass& pass) { reconcile(pass); }) {
    for (kit::Informer* informer : {&images_, &guards_}) {
      informer->on_change(
          [this](const kit::Informer::Change& c) { mark((c.now ? c.now : c.before).ns()); });
    }
    for (auto [group, resource] : kImageUsers) {
      kit::Informer& users = shared.informers.of(group, resource);
      reconciler_.follow(users);
      users.on_change([this](const kit::Informer::Change& c) {
        count_uses(c.now, 1);
        count_uses(c.before, -1);
      });
    }
  }
  void set_fence(std::optional<kit::Fence> fence) override {
    reconciler_.set_fence(std::move(fence));
  }

 private:
  void mark(std::string_view ns) { reconciler_.add(std::string(ns)); }

  // All of the object counts: the digest in a Pod's status, the data of a ControllerRevision, and
  // the variable from which an operator takes the image of its Pods.
  void count_uses(const Object& user, int step) {
    if (!user) return;
    for (pushed::Reference& reference : pushed::references_in(as_text(user.bytes()))) {
      if (!reference.digest.empty()) reference.tag.clear();
      auto [uses, is_new] = uses_.try_emplace(reference.text(), 0);
      uses->second += step;
      if (is_new || uses->second == 0) mark(reference.ns);
      if (uses->second == 0) uses_.erase(uses);
    }
  }

  bool is_named(const pushed::Image& image) const {
    auto has = [&](const std::string& tag, const std::string& digest) {
      return uses_.contains(pushed::Reference{image.ns, image.repository, tag, digest}.text());
    };
    return std::ranges::any_of(image.tags, [&](const auto& tag) { return has(tag, ""); }) ||
           std::ranges::any_of(image.blobs, [&](const auto& blob) { return has("", blob); });
  }

  // Returns the digests of the images of one repository that must stay.
  std::set<std::string> needed_among(std::vector<pushed::Image> images) const {
    std::set<std::string> out, parts;
    bool in_use = false;
    for (const pushed::Image& image : images) {
      bool named = is_named(image);
      in_use |= named;
      if (named || pushed::has_chosen_tag(image)) out.insert(image.digest);
      std::ranges::remove_copy(image.blobs, std::inserter(parts, parts.end()), image.digest);
    }
    // The parts of an index are no releases of their own.
    std::erase_if(images, [&](const pushed::Image& one) { return parts.contains(one.digest); });
    std::ranges::stable_sort(images, std::greater<>(), &pushed::Image::pushed_at_ms);
    for (size_t i = 0; in_use && i < std::min(images.size(), kNewestKept); ++i)
      out.insert(images[i].digest);
    return out;
  }

  void reconcile(kit::Pass& pass) {
    std::map<std::string, std::vector<pushed::Image>> repositories;
    for (const Object& object : cached_in(images_, pass.key())) {
      pushed::Image image = pushed::Image::of(object);
      if (!object.terminating()) repositories[image.repository].push_back(image);
    }
    // What a Guard would bring back is only in the history.
    bool guarded = std::ranges::any_of(cached_in(guards_, pass.key()), [](const Object& guard) {
      return !guards::has_ended(guard.field("status.state").value_or(""));
    });
    for (const auto& [repository, images] : repositories) {
      const std::set<std::string> needed = needed_among(images);
      for (const pushed::Image& image : images) {
        Object object = images_.find(image.ns, pushed::object_name(repository, image.digest));
        if (!object) continue;
        if (!needed.contains(image.digest)) {
          let_expire(pass, object, image.pushed_at_ms / std::milli::den, guarded);
        } else if (object.annotation(kUnusedSince)) {
          annotate(pass, object, nullptr);
        }
      }
    }
  }

  // Takes the next step for an unused image.
  void let_expire(kit::Pass& pass, const Object& image, int64_t pushed_at, bool guarded) const {
    const int64_t now = clock_.wall_seconds();
    auto noted = image.annotation(kUnusedSince);
    int64_t since = std::max({pushed_at, image.meta().creation_timestamp().value_or(0),
                              leading_integer<int64_t>(noted.value_or(""))});
    int64_t left = (noted ? waiting_seconds_ : kFreshSeconds) - std::max<int64_t>(now - since, 0);
    if (left > 0) return pass.again_after(std::chrono::seconds(left));
    if (!noted) {
      annotate(pass, image, boost::json::value(std::to_string(now)));
    } else if (!guarded) {
      kit::WriteOptions unchanged;  // a push may come in between
      unchanged.revision = image.revision();
      pass.send(kit::delete_request(image.key(), std::nullopt, unchanged));
    }
  }

  static void annotate(kit::Pass& pass, const Object& image, boost::json::value since) {
    boost::json::object patch;
    make_object(make_object(patch, "metadata"), "annotations")[kUnusedSince] = std::move(since);
    pass.merge_patch(image.key(), boost::json::serialize(patch), "", image.uid());
  }

  bus::Clock& clock_;
  int64_t waiting_seconds_;
  kit::Informer &images_, &guards_;
  std::map<std::string, int64_t> uses_;  // by Reference::text()
  kit::Reconciler reconciler_;           // of namespaces
};

}  // namespace

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<ImageExpiry>(shared);
}

}  // namespace kubus::controllers::oldimages
