// Deletes LastOutputs a day after their last report, and the oldest of a namespace that has too
// many. Loop thread only.
#include <algorithm>
#include <charconv>
#include <memory>
#include <vector>

#include "bus/kit/reconciler.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/pods/last_output.h"
#include "services/controllers/controller.h"

namespace kubus::controllers::lastoutputs {
namespace {

constexpr size_t kMaxOutputsOfNamespace = 100;

int64_t time_of_report(const Object& output) {
  int64_t seconds = output.meta().creation_timestamp().value_or(0);
  std::string_view text = output.annotation(pods::kOutputReported).value_or("");
  std::from_chars(text.data(), text.data() + text.size(), seconds);
  return std::max<int64_t>(seconds, 0);
}

}  // namespace

class OutputExpiry : public Controller {
 public:
  explicit OutputExpiry(Shared& shared)
      : clock_(shared.ports.clock),
        outputs_(shared.ports, shared.client, {.kind = &pods::last_output_kind(), .trim = copy}),
        reconciler_(shared.ports, shared.client, {.name = "lastoutputs"}, {&outputs_},
                    [this](kit::Pass& pass) { reconcile(pass); }) {
    outputs_.on_change([this](const kit::Informer::Change& c) {
      if (c.now) reconciler_.add(std::string(c.now.ns()));
    });
    outputs_.start();
  }
  void set_fence(std::optional<kit::Fence> fence) override {
    reconciler_.set_fence(std::move(fence));
  }

 private:
  // The shared cache of metadata lacks annotations and times.
  static Object copy(const Object& object) {
    return Object::trusted(object.kind(), Payload::copy_of(object.bytes()));
  }

  void reconcile(kit::Pass& pass) {
    std::vector<Object> all;
    const auto& cache = outputs_.all();
    for (auto at = cache.lower_bound(std::pair(pass.key(), std::string()));
         at != cache.end() && at->first.first == pass.key(); ++at) {
      if (!at->second.terminating()) all.push_back(at->second);
    }
    std::ranges::stable_sort(all, std::less(), time_of_report);
    const int64_t now = clock_.wall_seconds();
    for (size_t i = 0; i < all.size(); ++i) {
      int64_t left = pods::kKeepOutputSeconds - std::max<int64_t>(now - time_of_report(all[i]), 0);
      if (left > 0 && all.size() - i <= kMaxOutputsOfNamespace)
        return pass.again_after(std::chrono::seconds(left));
      pass.remove(all[i].key(), all[i].uid());
    }
  }

  bus::Clock& clock_;
  kit::Informer outputs_;
  kit::Reconciler reconciler_;
};

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<OutputExpiry>(shared);
}

}  // namespace kubus::controllers::lastoutputs
