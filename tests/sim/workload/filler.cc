// Checks that the history gives way before the store's disk is full, and that a Problem says so.
#include <fmt/format.h>

#include <algorithm>

#include "bus/kit/requests.h"
#include "tests/sim/workload/user.h"

namespace kubus::sim {
namespace {

// Keeps replacing the content of one large ConfigMap.
class DiskFiller : public User {
 public:
  DiskFiller(Stage& stage, const Step& step) : User(stage, "filler", step) { start(); }

  void check_end() override {
    auto reports = [](const Object& problem) {
      return problem.field("spec.reason") == "StoreFull";
    };
    if (std::ranges::none_of(stage_.chronicle.all("clusterproblems"), reports))
      stage_.story.wrong("disk", "no Problem reports that the history is shortened");
  }

 private:
  void act() override {
    constexpr uint64_t kNeededBytes = 128 << 20;  // below this, a store accepts only deletes
    stage_.story.count("free disk");
    if (uint64_t left = stage_.cluster.free_disk_bytes(); left < kNeededBytes)
      stage_.story.wrong("disk",
                         fmt::format("only {} KiB are free, so writes are refused", left >> 10));
    if (under_way_ > 0) return;
    std::string content = ports_.random.suffix(static_cast<size_t>(step_.number("kib", 8)) << 10);
    call(apply_request({{key("", "configmaps", "default", "large"),
                         fmt::format(R"({{"data":{{"content":"{}"}}}})", content)}}),
         [this](const Result<kit::Answer>& answer) {
           if (!answer && answer.error().message.find(" full") != std::string::npos)
             stage_.story.wrong("disk", answer.error().message);
         });
  }
};

}  // namespace

std::unique_ptr<User> make_disk_filler(Stage& stage, const Step& step) {
  return std::make_unique<DiskFiller>(stage, step);
}

}  // namespace kubus::sim
