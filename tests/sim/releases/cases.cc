#include "tests/sim/releases/cases.h"

#include <fmt/format.h>

#include <array>
#include <random>

namespace kubus::sim {
namespace {

using Shape = ReleaseCase::Shape;
using Migration = Version::Migration;

class CaseMaker {
 public:
  explicit CaseMaker(uint64_t seed) : random_(seed) { case_.seed = seed; }

  ReleaseCase make() && {
    struct Kind {
      const char* name;
      int percent;
      void (CaseMaker::*fill)();
    };
    static constexpr std::array<Kind, 12> kMix{{
        {"plain", 6, &CaseMaker::plain},
        {"crash", 12, &CaseMaker::crash},
        {"slow start", 10, &CaseMaker::slow_start},
        {"failing requests", 12, &CaseMaker::failing_requests},
        {"background errors", 10, &CaseMaker::background_errors},
        {"migration", 9, &CaseMaker::migration},
        {"canary", 10, &CaseMaker::canary},
        {"pause", 6, &CaseMaker::pause},
        {"OnDelete", 6, &CaseMaker::on_delete},
        {"quota", 6, &CaseMaker::quota},
        {"overlap", 10, &CaseMaker::overlap},
        {"after an outage", 3, &CaseMaker::after_outage},
    }};
    choose_surroundings();
    int left = between(0, 99);
    for (const Kind& kind : kMix) {
      left -= kind.percent;
      if (left >= 0) continue;
      case_.kind = kind.name;
      (this->*kind.fill)();
      break;
    }
    // Without any request, no Guard can know that a program answers wrongly.
    case_.sends_tests = case_.requests_per_second == 0 || one_in(2);
    return std::move(case_);
  }

 private:
  int between(int least, int most) {
    return least + static_cast<int>(random_() % static_cast<unsigned>(most - least + 1));
  }
  bool one_in(int count) { return between(1, count) == 1; }
  template <class T>
  T one_of(std::initializer_list<T> all) {
    return std::data(all)[random_() % all.size()];
  }

  void choose_surroundings() {
    case_.shape = one_of({Shape::kRolling, Shape::kRolling, Shape::kRecreate, Shape::kStatefulSet});
    case_.replicas = between(1, 3);
    case_.configured = one_in(3);
    case_.requests_per_second = one_of({0, 1, 5, 20});
    case_.watch_seconds = one_of({30, 40, 60});
    if (one_in(4)) case_.leader_change = {between(0, 40), between(1, 30), one_in(2)};
    add();
  }

  Version& add() {
    case_.versions.push_back({.ready_after = one_of({0, 2})});
    return case_.versions.back();
  }

  // Every other one crashes or fails its requests.
  Version& add_any() {
    Version& version = add();
    if (one_in(2)) return version;
    if (one_in(2)) {
      version.crashes_after = 1;
    } else {
      version.failing_percent = 100;
    }
    return version;
  }

  void plain() { add(); }

  void crash() {
    Version& version = add();
    version.image_exists = !one_in(6);
    version.crashes_after = one_of({0, 1, 1, 8, 15});
  }

  void slow_start() {
    Version& version = add();
    if (one_in(3)) {
      version.listens_after = between(3, 12);
    } else {
      version.ready_after = between(20, 90);
    }
  }

  void failing_requests() {
    Version& version = add();
    version.wrong_port = one_in(4);
    if (!version.wrong_port) version.failing_percent = one_of({100, 100, 50});
  }

  void background_errors() {
    case_.background_percent = one_of({2, 10, 30});
    add().failing_percent = one_of({0, 0, 100});
  }

  void migration() {
    Version& version = add();
    version.migration = one_of({Migration::kSucceeds, Migration::kIsAwaited, Migration::kFails});
    version.migration_seconds = between(2, 50);
    if (version.migration == Migration::kIsAwaited) case_.replicas = 1;
  }

  void canary() {
    case_.shape = Shape::kRolling;
    case_.canary = true;
    case_.replicas = between(2, 4);
    add_any();
  }

  void pause() {
    case_.shape = Shape::kRolling;
    add_any().paused = true;
    if (!one_in(4)) case_.person_at = between(3, 20);
  }

  void on_delete() {
    case_.shape = Shape::kOnDelete;
    add_any();
    if (!one_in(4)) case_.person_at = between(3, 20);
  }

  void quota() {
    case_.shape = Shape::kRolling;
    case_.replicas = between(2, 3);
    case_.tight_quota = true;
    add().exceeds_quota = one_in(3);
  }

  void overlap() {
    case_.canary = case_.shape == Shape::kRolling && one_in(3);
    add_any();
    const int delay = between(1, 25);
    add_any().at = delay;
  }

  // An unguarded release crashes, and the guarded one repairs it or crashes too.
  void after_outage() {
    case_.shape = one_of({Shape::kRolling, Shape::kRecreate});
    Version& outage = add();
    outage.guarded = false;
    outage.crashes_after = 1;
    Version& next = add();
    next.at = between(20, 60);
    if (one_in(3)) next.crashes_after = 1;
  }

  std::mt19937_64 random_;
  ReleaseCase case_;
};

std::string describe(const Version& version) {
  std::string out = fmt::format("at {} s, ready after {} s", version.at, version.ready_after);
  if (!version.guarded) out += ", unguarded";
  if (!version.image_exists) out += ", no image";
  if (version.crashes_after) out += fmt::format(", crashes after {} s", *version.crashes_after);
  if (version.listens_after > 0) out += fmt::format(", listens after {} s", version.listens_after);
  if (version.failing_percent > 0) out += fmt::format(", fails {} %", version.failing_percent);
  if (version.wrong_port) out += ", wrong port";
  if (version.exceeds_quota) out += ", exceeds the quota";
  constexpr std::array kMigrations{"", "good", "awaited", "failing"};
  if (version.migration != Migration::kNone)
    out += fmt::format(", {} Job of {} s", kMigrations.at(static_cast<size_t>(version.migration)),
                       version.migration_seconds);
  return out;
}

}  // namespace

ReleaseCase release_case(uint64_t seed) {
  return CaseMaker(seed).make();
}

std::string describe(const ReleaseCase& one) {
  constexpr std::array kShapes{"RollingUpdate", "Recreate", "StatefulSet", "OnDelete"};
  std::string out = fmt::format("{}: {} of {}, {} requests/s, guard of {} s", one.kind,
                                kShapes.at(static_cast<size_t>(one.shape)), one.replicas,
                                one.requests_per_second, one.watch_seconds);
  if (one.background_percent > 0) out += fmt::format(", {} % errors", one.background_percent);
  if (one.configured) out += ", ConfigMap";
  if (one.canary) out += ", canary";
  if (one.sends_tests) out += ", test requests";
  if (one.person_at) out += fmt::format(", person at {} s", *one.person_at);
  if (const auto& change = one.leader_change)
    out += fmt::format(", leader down at {} s for {} s{}", change->at, change->down_seconds,
                       change->has_standby ? " with a standby" : "");
  for (size_t i = 1; i < one.versions.size(); ++i) out += "; " + describe(one.versions[i]);
  return out;
}

}  // namespace kubus::sim
