#include "services/bridge/subscriptions/rights_watch.h"

#include <algorithm>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::bridge {
namespace {

constexpr std::chrono::milliseconds kGatherRights{200};
constexpr std::chrono::seconds kRightsPause{5};

}  // namespace

RightsWatch::RightsWatch(bus::Ports ports, kit::Client& client, OnChange on_change)
    : ports_(ports), client_(client), on_change_(std::move(on_change)) {
  start();
}

void RightsWatch::start() {
  feeds_.clear();
  auto on_present = [this](const Result<kit::Answer>& answer) {
    if (!answer || !kit::status_of(answer->outcome())) {
      start_timer_ = ports_.clock.after(kRightsPause, [this] { start(); });
      return;
    }
    const Revision present(answer->outcome().revision());
    for (const char* resource : {"roles", "rolebindings", "clusterroles", "clusterrolebindings"})
      follow(schema::builtin_kind("rbac.authorization.k8s.io", resource), present);
    for (const char* resource : {"users", "revocations", "logins", "clustersettings"})
      follow(schema::builtin_kind("kubus.io", resource), present);
    for (const char* resource : {"secrets", "serviceaccounts"})
      follow(schema::builtin_kind("", resource), present);
    mark("");
  };
  client_.call(kit::events_after_request({"", "secrets", "", "", ""}, Revision(UINT64_MAX)),
               lifetime_.bind(on_present));
}

void RightsWatch::follow(const schema::KindInfo& kind, Revision after) {
  auto on_event = [this](const kit::EventView& event) {
    // The Secrets of kube-system include tokens, whose holders can be writers anywhere.
    const std::string ns = string_of(event->namespace_());
    mark(event.builtin_resource() == "secrets" && ns != "kube-system" ? ns : "");
  };
  auto on_expired = [this] { start_timer_ = ports_.clock.after({}, [this] { start(); }); };
  const bus::LaneId lane{kind.group, kind.resource, "", "", ""};
  feeds_.push_back(std::make_unique<kit::Feed>(ports_, client_, lane, after, on_event, on_expired));
}

void RightsWatch::mark(std::string ns) {
  dirty_.insert(std::move(ns));
  if (report_timer_) return;
  const auto delay = std::max<bus::Duration>(kGatherRights, pause_until_ - ports_.clock.now());
  report_timer_ = ports_.clock.after(delay, [this] {
    report_timer_.reset();
    pause_until_ = ports_.clock.now() + kRightsPause;
    if (dirty_.contains("")) dirty_ = {""};
    for (const std::string& each : std::exchange(dirty_, {})) on_change_(each);
  });
}

}  // namespace kubus::bridge
