#include "services/history/explanation/record/outages.h"

#include <fmt/format.h>

#include "schemas/bus/event_generated.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/inquiry/people.h"

namespace kubus::explanation {

std::vector<Outage> outages_of(Reader& reader, const ObjectKey& subject) {
  constexpr uint32_t kMaxProblemVersions = 200;
  constexpr int64_t kRecent = 3600 * kSecond;
  std::vector<Outage> outages;
  int64_t end_ns = 0;
  Reader quiet(reader, reader.options());  // nothing is claimed without the right
  for (const kit::EventView& event :
       quiet.versions(diagnosis::problem_key(subject), kMaxProblemVersions, true)) {
    if (event->time() < reader.now_ns() - kRecent) break;
    if (event->type() == wire::EventType::Deleted) end_ns = event->time();
    if (event->type() != wire::EventType::Added) continue;
    const std::optional<Object> problem = event.object();
    outages.push_back(
        {event->time(), end_ns, problem ? problem->field("spec.reason").value_or("") : ""});
  }
  return outages;
}

void add_outages(Reader& reader, Explanation* out) {
  std::vector<Outage> outages = outages_of(reader, out->subject);
  if (outages.size() > 1 || out->state == Explanation::State::kHealthy)
    out->outages = std::move(outages);
}

std::string outages_text(const Explanation& explanation) {
  constexpr size_t kMaxShownOutages = 4;
  if (explanation.outages.empty()) return "";
  std::string out = explanation.outages.size() == 1
                        ? "One Problem in the last hour"
                        : fmt::format("{} Problems in the last hour", explanation.outages.size());
  size_t shown = 0;
  for (const Outage& outage : explanation.outages) {
    if (shown == kMaxShownOutages) return out + ", …";
    out += shown++ == 0 ? ": " : ", ";
    const std::string start = inquiry::short_time(outage.start_ns, explanation.now_ns);
    if (outage.end_ns == 0) {
      out += "since " + start;
    } else {
      out += fmt::format("{} to {}", start, inquiry::short_time(outage.end_ns, explanation.now_ns));
    }
    if (shown == 1 && !outage.reason.empty()) out += fmt::format(" ({})", outage.reason);
  }
  return out;
}

}  // namespace kubus::explanation
