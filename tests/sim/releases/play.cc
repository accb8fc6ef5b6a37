#include "tests/sim/releases/play.h"

#include <fmt/format.h>

#include <stdexcept>

#include "services/common/kinds/guards/guards.h"
#include "services/history/inquiry/object_reads.h"
#include "tests/sim/releases/shop.h"

namespace kubus::sim {
namespace {

class Player {
 public:
  Player(const ReleaseCase& one, bool traces)
      : case_(one),
        site_(one.seed, 1, {}, one.leader_change && one.leader_change->has_standby ? 2 : 1),
        shop_(site_, one) {
    site_.traces = traces;
  }

  Played run() && {
    constexpr int kPastSeconds = 40, kLongestSeconds = 1800, kRecoverySeconds = 330;
    write(manifests_of(case_, 0));
    if (!site_.cluster.world.run_until([&] { return shop_.serves(0); }, std::chrono::minutes(2)))
      throw std::runtime_error("the first version doesn't start");
    for (now_ = -kPastSeconds; now_ <= case_.versions.back().at || has_running_guard(); step()) {
      if (now_ > kLongestSeconds) throw std::runtime_error("a Guard doesn't end");
    }
    // A revert needs time to roll out, but an approved release must serve at once.
    const bool approved = out_.guards.rbegin()->second.state == guards::kKept;
    const int until = now_ + (approved ? 15 : kRecoverySeconds);
    while (now_ < until && !shop_.serves(last_good())) step();
    out_.last_good_serves = shop_.serves(last_good());
    return std::move(out_);
  }

 private:
  void write(const Operations& operations) {
    if (Status s = site_.write(operations); !s) throw std::runtime_error(s.error().message);
  }

  size_t last_good() const {
    size_t out = 0;
    for (const auto& [number, guard] : out_.guards) {
      if (!case_.versions[number].is_harmful() && !is_never_rolled_out(case_, number) &&
          guard.state != guards::kReverted)
        out = number;
    }
    return out;
  }

  void step() {
    for (size_t number = 1; number < case_.versions.size(); ++number) {
      if (case_.versions[number].at == now_) release(number);
    }
    if (case_.person_at == now_) start_rollout_by_hand();
    if (const auto& change = case_.leader_change) {
      if (now_ == change->at) kill_leader();
      if (now_ == change->at + change->down_seconds) killed_->start();
    }
    shop_.tick();
    site_.cluster.world.run_for(std::chrono::seconds(1));
    ++now_;
    read_guards();
  }

  void release(size_t number) {
    Operations command = manifests_of(case_, number);
    if (case_.versions[number].guarded) {
      boost::json::object spec{{"watchSeconds", case_.watch_seconds}, {"canary", case_.canary}};
      if (case_.sends_tests) spec["testRequests"] = test_requests::to_json(shop_.take_baselines());
      command.push_back(creation(fmt::format("guard/default/v{}", number),
                                 boost::json::object{{"spec", std::move(spec)}}));
      out_.guards[number] = {};
    }
    write(command);
  }

  void start_rollout_by_hand() {
    if (case_.shape != ReleaseCase::Shape::kOnDelete)
      return write({merge_patch("deployment/default/web", yaml_value("spec: {paused: null}"))});
    for (const std::string& name : shop_.pod_names()) write({deletion("pod/default/" + name)});
  }

  void kill_leader() {
    const auto& kind = schema::builtin_kind("coordination.k8s.io", "leases");
    auto leases = inquiry::read_objects(site_, {&kind, "kube-system", {}}, "", "", Revision());
    for (const Object& lease : leases.value()) {
      const std::string holder(lease.field("spec.holderIdentity").value_or(""));
      for (const char* name : {"controllers-0", "controllers-1"}) {
        if (holder.starts_with(name)) killed_ = &site_.cluster.process(name);
      }
    }
    if (killed_ == nullptr) throw std::runtime_error("no controllers lead");
    killed_->kill();
  }

  void read_guards() {
    for (auto& [number, result] : out_.guards) {
      if (guards::has_ended(result.state)) continue;
      const ObjectKey key{&guards::kind(), "default", fmt::format("v{}", number)};
      const Object guard = inquiry::read_object(site_, key).value();
      const std::string message(guard.field("status.message").value_or(""));
      if (site_.traces && message != result.message)
        fmt::print("{} ms: {}: {}\n", site_.cluster.world.now_ns() / 1'000'000, key.str(), message);
      result = {std::string(guard.field("status.state").value_or("")), message,
                now_ - case_.versions[number].at};
    }
  }

  bool has_running_guard() const {
    return std::ranges::any_of(
        out_.guards, [](const auto& one) { return !guards::has_ended(one.second.state); });
  }

  const ReleaseCase& case_;
  Site site_;
  Shop shop_;
  int now_ = 0;
  Process* killed_ = nullptr;
  Played out_;
};

}  // namespace

bool is_never_rolled_out(const ReleaseCase& one, size_t version) {
  return !one.person_at &&
         (one.versions.at(version).paused || one.shape == ReleaseCase::Shape::kOnDelete);
}

Played play(const ReleaseCase& one, bool traces) {
  return Player(one, traces).run();
}

}  // namespace kubus::sim
