#include "services/bridge/subscriptions/failing_sites.h"

#include "bus/request_subjects.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/requests/figures.h"

namespace kubus::bridge {

FailingSites::FailingSites(bus::Ports ports, const bus::Subjects& subjects)
    : clock_(ports.clock),
      metrics_(ports.bus.subscribe(bus::request_figures_in(subjects, ""),
                                   [this](const bus::Message& message) { on_metrics(message); })) {}

bool FailingSites::include(const std::string& ns) const {
  const auto found = failing_until_.find(ns);
  return found != failing_until_.end() && clock_.now() < found->second;
}

void FailingSites::on_metrics(const bus::Message& message) {
  constexpr std::chrono::seconds kFailureCounts{10};
  const auto metrics = requests::decode(as_text(message.payload.view()));
  if (!metrics) return;
  requests::Tally whole;
  for (const auto& [place, tally] : metrics->rows) {
    // The Ingress's own redirects, as to HTTPS, show nothing of the application.
    if (!place.service.empty() || tally.errors() > 0) whole += tally;
  }
  if (whole.errors() <= whole.successes()) return;
  std::erase_if(failing_until_, [this](const auto& entry) { return entry.second <= clock_.now(); });
  failing_until_[metrics->route.ns] = clock_.now() + kFailureCounts;
}

}  // namespace kubus::bridge
