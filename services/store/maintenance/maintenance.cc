#include "services/store/maintenance/maintenance.h"

#include "schemas/bus/store_disk.h"
#include "services/store/maintenance/own_requests.h"

namespace kubus::store {
namespace {

constexpr bus::Duration kMaintenanceInterval = std::chrono::seconds(5);
// In a busy store Events keep coming, and would otherwise be deleted in bursts.
constexpr bus::Duration kWhenBehind = std::chrono::milliseconds(10),
                        kWhenBusy = std::chrono::milliseconds(100);
constexpr bus::Duration kRequestAgain = std::chrono::minutes(1);
constexpr size_t kAtOnce = 64;
constexpr uint64_t kMuch = 1000;  // writes in an interval

// Whether the store has other things to do now than to delete Events.
bool is_busy(const State& state, int64_t now_ns) {
  View view = state.committed();
  auto before = view.revision_at(now_ns - bus::Duration(kMaintenanceInterval).count());
  return before && view.changes_between(*before, view.revision()) > kMuch;
}

}  // namespace

Maintenance::Maintenance(bus::Ports ports, State& state, Intake& intake, MaintenanceOptions options)
    : ports_(ports), state_(state), intake_(intake), options_(options) {}

void Maintenance::start() {
  removing_ = {};
  from_ = {};
  timer_ = ports_.clock.after(kMaintenanceInterval, [this] { tick(); });
}

// The free space stays near the limit while the history gives way, so the report ends well above
// it.
void Maintenance::report_disk() {
  constexpr uint64_t kReliefBytes = 64 << 20;
  static const schema::KindInfo& kNamespaces = schema::builtin_kind("", "namespaces");
  Stored stored = state_.latest().find(kNamespaces, "", "kube-system");
  if (!stored || state_.room() == Room::kNone) return;
  Object ns = stored.object(kNamespaces);
  std::string_view reported = ns.annotation(wire::kStoreDiskAnnotation).value_or(""), now;
  if (state_.is_short_of_disk(reported.empty() ? 0 : kReliefBytes))
    now = state_.room() == Room::kOk ? wire::kStoreDiskLow : wire::kStoreDiskFull;
  if (now != reported)
    intake_.push_own(annotate_cluster(wire::kStoreDiskAnnotation, now, ports_.random.uuid()));
}

void Maintenance::tick() {
  report_disk();
  static const schema::KindInfo& kEvents = schema::builtin_kind("", "events");
  int64_t now = ports_.clock.wall_ns(), before = now - options_.event_ttl.count();
  std::vector<View::Name> names =
      state_.oldest(kEvents, before, options_.max_events, kAtOnce, &from_);
  bool busy = !names.empty() && is_busy(state_, now);
  if (busy) names = state_.oldest(kEvents, before, 2 * options_.max_events, kAtOnce, &from_);
  // Those that are still there wait to be removed: everything else comes first. But the request may
  // also have been refused, for example on a full disk.
  if (ports_.clock.now() - requested_ > kRequestAgain) removing_ = {};
  if (!names.empty() && names.front() != removing_ &&
      intake_.push_own(remove_events(names, ports_.random.uuid()))) {
    removed_ += names.size();
    removing_ = names.front();
    requested_ = ports_.clock.now();
  }
  bool more_soon = busy && !names.empty();
  bus::Duration next = names.size() == kAtOnce ? kWhenBehind
                       : more_soon             ? kWhenBusy
                                               : kMaintenanceInterval;
  timer_ = ports_.clock.after(next, [this] { tick(); });
}

}  // namespace kubus::store
